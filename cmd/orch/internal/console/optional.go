package console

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
		return optional, api.Errorf(api.NotSupported, "this client does not implement %s", reflect.TypeFor[T]())
	}
	return optional, nil
}

// An APIDialer opens connections to the API of a node, as [rest.Client] does.
type APIDialer interface {
	Dial(ctx context.Context) (net.Conn, error)
}

// AskNetworks calls a method of [api.NetworkServer] on c. It fails with NotSupported if the node is too old to have it.
func AskNetworks[T any](ctx context.Context, c Client, method func(api.NetworkServer, context.Context) (T, error)) (answer T, _ error) {
	server, err := As[api.NetworkServer](c)
	if err != nil {
		return answer, err
	}
	answer, err = method(server, ctx)
	if api.CodeOf(err) == api.NotFound {
		err = api.Errorf(api.NotSupported, "the node runs an older version of orch, which does not support network isolation").
			WithHint("to upgrade all nodes to this version, use: orch upgrade USER@HOST...")
	}
	return answer, err
}

// RequestLog returns c as the request log, with its settings. It fails with a clear error if the node is too old to have one.
func RequestLog(ctx context.Context, c Client) (api.RequestLogger, api.RequestLogSettings, error) {
	logger, err := As[api.RequestLogger](c)
	if err != nil {
		return nil, api.RequestLogSettings{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	settings, err := logger.RequestLogSettings(ctx)
	if api.CodeOf(err) == api.NotFound {
		err = api.Errorf(api.NotSupported, "the node runs an older version of orch, which has no request log").
			WithHint("to upgrade all nodes to this version, use: orch upgrade USER@HOST...")
	}
	return logger, settings, err
}
