package lab

import (
	"errors"
	"testing"
)

func TestRequirement(t *testing.T) {
	both := []string{"CAP_SYS_ADMIN", "CAP_NET_ADMIN"}
	refused := errors.New("not permitted")
	for _, c := range []struct {
		found findings
		want  string
	}{
		{findings{capabilities: both, packages: []string{"iptables"}}, "root"},
		{findings{packages: []string{"iptables"}}, "the package iptables"},
		{findings{isRoot: true, capabilities: both, refusal: refused}, "CAP_SYS_ADMIN and CAP_NET_ADMIN"},
		{findings{isRoot: true, capabilities: both[1:], refusal: refused}, "CAP_NET_ADMIN"},
		{findings{isRoot: true, capabilities: both, packages: []string{"iproute2"}},
			"CAP_SYS_ADMIN, CAP_NET_ADMIN and the package iproute2"},
		{findings{isRoot: true, refusal: refused},
			"network namespaces, which the kernel or a security profile such as seccomp refuses here (not permitted)"},
	} {
		got := c.found.requirement()
		if got.Error() != c.want || errors.Is(got, ErrRoot) != (c.want == "root") {
			t.Errorf("%+v: got %q, want %q", c.found, got, c.want)
		}
	}
}
