package rpc

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/autoscale"
)

// CPUTimes asks a node how much CPU time some of its containers have used. Unlike [Stats], it does
// not compete with the reads of users, and their requests do not shorten the period that it covers.
var CPUTimes = Op[CPUTimesRequest, CPUTimesResponse]{name: "cpu times", protocol: dataProtocol}

// ExplainScaling asks a node for its last decision about an autoscaled job.
var ExplainScaling = Op[ScalingRequest, ScalingResponse]{name: "explain scaling", protocol: dataProtocol}

// CPUTimesRequest is the request of [CPUTimes].
type CPUTimesRequest struct {
	Containers []string `json:"containers"`
}

// CPUTimesResponse is the response of [CPUTimes]. It omits the containers that were not measured.
type CPUTimesResponse struct {
	Readings []autoscale.Reading `json:"readings,omitempty"`
}

// ScalingRequest is the request of [ExplainScaling].
type ScalingRequest struct {
	Job string `json:"job"`
}

// ScalingResponse is the response of [ExplainScaling].
type ScalingResponse struct {
	Scaling *api.Autoscaling `json:"scaling,omitempty"` // nil if the node does not measure the job
}
