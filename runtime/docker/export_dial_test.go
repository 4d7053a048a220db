package docker

import (
	"context"
	"net"

	"github.com/docker/docker/client"
)

// DialWith makes the driver connect to its engine through dial.
func (d *Driver) DialWith(dial func(ctx context.Context, network, addr string) (net.Conn, error)) {
	d.engine.options = append(d.engine.options, client.WithDialContext(dial))
}
