package rpc

// FetchStandby asks a node to fetch the images of a service that may fail over to it. The response comes when the fetch has ended.
var FetchStandby = Op[StandbyRequest, StandbyResponse]{name: "fetch standby", protocol: dataProtocol}

// StandbyRequest is the request of [FetchStandby].
type StandbyRequest struct {
	Job  string `json:"job"`
	Hash string `json:"hash"` // the job's template hash
	Size int64  `json:"size"` // of the images, in bytes
}

// StandbyResponse is the response of [FetchStandby].
type StandbyResponse struct {
	Outcome StandbyOutcome `json:"outcome"`
}

// A StandbyOutcome says how a request for a standby copy has ended.
type StandbyOutcome string

// The outcomes.
const (
	StandbyFetched  StandbyOutcome = "fetched"
	StandbyBusy     StandbyOutcome = "busy"     // the node is fetching another image, or has another version of the job
	StandbyDeclined StandbyOutcome = "declined" // the node lacks disk space, or cannot run the image
	StandbyFailed   StandbyOutcome = "failed"
)
