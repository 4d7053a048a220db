package presence

import (
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"
)

func TestRejectedJoinNamesTheFirewall(t *testing.T) {
	for _, errno := range []error{syscall.EHOSTUNREACH, syscall.EACCES} {
		got := dialError("192.0.2.7:8071", &net.OpError{Op: "dial", Err: errno})
		for _, want := range []string{"firewall", "port 8071", "7072"} {
			if !errors.Is(got, ErrUnreachable) || !strings.Contains(got.Error(), want) {
				t.Errorf("got %v, want ErrUnreachable with %q", got, want)
			}
		}
	}
}
