package cli

import (
	"context"
	"net"
	"reflect"

	"github.com/exitae337/orchestergo/api"
)

// As returns c as the optional interface T of the API, such as [api.Notifier]. It fails only with the clients of tests: an HTTP
// client has all these interfaces, and a node that lacks one says so when it is asked.
func As[T any](c Client) (T, error) {
	optional, ok := c.(T)
	if !ok {
		return optional, api.Errorf(api.NotSupported, "this client is no %s", reflect.TypeFor[T]())
	}
	return optional, nil
}

// An APIDialer opens connections to the API of a node, as [rest.Client] does.
type APIDialer interface {
	Dial(ctx context.Context) (net.Conn, error)
}
