package rpc

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// SearchVolumes asks a node what its engine has under the names of volumes, whoever created them.
var SearchVolumes = Op[SearchRequest, SearchResponse]{name: "search volumes", protocol: dataProtocol}

// ShareFinds tells a node what a search has found, in case it has to take over the waiting task.
var ShareFinds = Op[FindsRequest, Empty]{name: "found volumes", protocol: dataProtocol}

// FindsRequest is the request of [ShareFinds].
type FindsRequest struct {
	Volume string                       `json:"name"`
	Finds  map[api.NodeID][]policy.Find `json:"finds"`
}

// SearchRequest is the request of [SearchVolumes].
type SearchRequest struct {
	Volumes []string `json:"names"`
	Dry     bool     `json:"dry,omitempty"` // for a dry run, so a slow node may repeat a recent answer
}

// SearchResponse is the response of [SearchVolumes].
type SearchResponse struct {
	Finds []policy.Find `json:"finds,omitempty"`
	Fault string        `json:"fault,omitempty"` // if set, the other volumes are unknown instead of absent
}
