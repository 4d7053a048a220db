//go:build !linux

package lab

import "errors"

func inNetworkOf(int, func() error) error { return errors.New("network namespaces need Linux") }

// missingCapabilities returns nothing: only Linux has capabilities.
func missingCapabilities() []string { return nil }
