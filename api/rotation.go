package api

// Rotation asks for another secret of the cluster, which some members do not get.
type Rotation struct {
	// Without names the nodes to put out, by id, short id or name. They cannot reach the others any more, and can
	// no longer use the API.
	Without []string `json:"without,omitempty"`
	// Stay lists the members that a person knows. If there is another one that is not in Without, nothing
	// changes: whoever took a machine may have added it. Without a list, all others stay.
	Stay []NodeID `json:"stay,omitempty"`
	// Revoke names the tokens for the API that stop working.
	Revoke []string `json:"revoke,omitempty"`
	// Keep lists the tokens that a person knows, and that go on working. If there is another one that is not in
	// Revoke, nothing changes. If it is null, all others go on.
	Keep []string `json:"keep,omitzero"`
}

// Rotated says who uses the new secret.
type Rotated struct {
	Stay []NodeID `json:"stay"`
	Away []NodeID `json:"away"` // members that were not alive: each needs the new join token
	Out  []NodeID `json:"out"`
}

// Validate returns an Invalid error if r names too many nodes.
func (r Rotation) Validate() error {
	var bad faults
	for field, count := range map[string]int{"without": len(r.Without), "stay": len(r.Stay), "revoke": len(r.Revoke), "keep": len(r.Keep)} {
		bad.atMost(field, count, maxRotated)
	}
	return bad.invalid("the request for another secret is not valid")
}

const maxRotated = 10_000
