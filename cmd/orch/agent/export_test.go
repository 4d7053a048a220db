package agent

import "net/http"

// Names for the tests.
var (
	LimitConns  = limitConns
	ListenUnix  = listenUnix
	OtherChoice = otherChoice
)

const LongHeaders = longHeaders

func (l *limitListener) Serve(server *http.Server) error { return l.serve(server) }
