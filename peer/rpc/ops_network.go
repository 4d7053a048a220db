package rpc

import (
	"net/netip"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/addresses"
)

// AddressRoles asks a node what it does for the floating addresses.
var AddressRoles = Op[Empty, AddressRolesResponse]{name: "address roles", protocol: dataProtocol}

// AddressRolesResponse is the response to AddressRoles.
type AddressRolesResponse struct {
	Roles  map[netip.Addr]addresses.Role `json:"roles,omitempty"`
	Cannot string                        `json:"cannot,omitempty"` // why the node looks after no address at all
}

// Isolation asks a node what the networks of jobs mean to it.
var Isolation = Op[IsolationRequest, IsolationResponse]{name: "isolation", protocol: readProtocol}

// IsolationRequest is the request of [Isolation].
type IsolationRequest struct {
	Probe bool `json:"probe,omitempty"` // find out whether the node can filter packets, which may take a while
}

// IsolationResponse has some of the denials that a node has counted. The other fields are in the last response.
type IsolationResponse struct {
	Denials  []api.Denial `json:"denials,omitempty"`
	Watched  api.Duration `json:"watched,omitempty"`  // for how long it has counted
	Isolated bool         `json:"isolated,omitempty"` // it enforces the networks
	Fault    string       `json:"fault,omitempty"`    // after a probe: why it cannot filter
}

// RequestLog streams the requests that a node has served at domains.
var RequestLog = Op[RequestLogRequest, LogsResponse]{name: "request log", protocol: logsProtocol, lasts: RequestLogRequest.follows}

// RequestLogRequest is the request of RequestLog.
type RequestLogRequest struct {
	Names   map[string]string `json:"names,omitempty"` // jobs and tasks, each with its project
	Options api.LogOptions    `json:"logs,omitzero"`
}

func (r RequestLogRequest) follows() bool { return r.Options.Follow }
