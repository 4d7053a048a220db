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

// FindUpload asks a node whether it has recently received an upload.
var FindUpload = Op[Upload, UploadResponse]{name: "find upload", protocol: readProtocol}

// An Upload is a directory that a deploy token has sent.
type Upload struct {
	Image    string `json:"image"`
	Projects string `json:"projects"` // all of the token's, separated by commas, since an upload does not say which one it is for
}

// UploadResponse is the response of [FindUpload].
type UploadResponse struct {
	Found bool `json:"found"`
}
