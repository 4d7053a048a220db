package docker

import (
	"context"
	"net"

	"github.com/docker/docker/client"
)

// DialWith makes the driver connect to its engine through dial.
func (d *Driver) DialWith(dial func(ctx context.Context, network, addr string) (net.Conn, error)) {
	d.engine.Options = append(d.engine.Options, client.WithDialContext(dial))
}
