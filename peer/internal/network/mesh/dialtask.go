package mesh

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

// DialTask connects to a TCP port of one attempt at a task ("db.0@2") on any node, whether it is ready or not. It takes at most two
// seconds. The connection counts for user in the limit of the connections between two nodes. The errors are those of Config.Dial.
func (m *Mesh) DialTask(ctx context.Context, user string, node api.NodeID, attempt string, port uint16) (Conn, error) {
	return m.dial(ctx, Client{User: user}, api.ServiceTask{Task: attempt, Node: node}, int(port))
}
