//go:build !linux

package lab

import "errors"

func inNetworkOf(int, func() error) error { return errors.New("network namespaces need Linux") }
