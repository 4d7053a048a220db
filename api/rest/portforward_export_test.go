package rest

// Parts of the relay that the tests of port forwarding use.
var (
	ErrRelayBroken = errRelayBroken
	ResetConn      = resetConn
)
