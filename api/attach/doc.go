// Package attach connects a client to a command that runs in a task. The protocol works over any message-based connection: a WebSocket
// between a client and a node, or a stream between two nodes.
//
// A message that begins with { is JSON. In any other message, the first byte identifies a stream and the rest is data:
//
//	0  stdin, from the client; a message without data means EOF
//	1  stdout
//	2  stderr
//
// The client's JSON messages are of type [api.ExecControl], and the node's are of type [Note]. A Note either lets the client send more
// input or reports the command's result. The result is the last message, after which the client closes the connection. A stdout message
// without data is a keep-alive.
//
// The client may send at most [Window] bytes of stdin ahead of the command. The node can therefore always read the next message, and
// notices a signal or a disconnect even if the command reads no input. Output relies on the connection's own flow control: the command
// blocks until the client reads.
package attach
