package api

import "context"

// A VolumeVerifier has nodes read their copies of a volume against the checksums that lie with them. The [Service] of a node
// and that of package rest are VolumeVerifiers.
type VolumeVerifier interface {
	// VerifyVolume has each node with a copy of a named volume read it now, or only the named node if that is not "". What
	// differs is fetched again from the node where tasks use the volume. VerifyVolume calls each as the nodes go on, one
	// call at a time, and returns when the last one has ended. If ctx ends, the nodes stop. It fails with VolumeNotFound if
	// there is no such copy.
	VerifyVolume(ctx context.Context, name, node string, each func(Verification) error) error
}

// VerificationState says how far a node is with verifying a copy, or what it has found.
type VerificationState string

// The states of a verification. All but the first two are final.
const (
	CopyReading    VerificationState = "reading"    // the node reads the copy
	CopyRepairing  VerificationState = "repairing"  // the node fetches what differs, and then reads the copy again
	CopyIntact     VerificationState = "intact"     // all files match their checksums
	CopyRepaired   VerificationState = "repaired"   // some files differed, and now all match
	CopyDamaged    VerificationState = "damaged"    // some files differ, and have not been fetched again yet
	CopyUnverified VerificationState = "unverified" // the copy could not be read
)

// Final reports whether the verification has ended.
func (s VerificationState) Final() bool { return s != CopyReading && s != CopyRepairing }

// Verification says how far a node is with verifying its copy of a volume. The last one of each node has a final state.
type Verification struct {
	Volume   string            `json:"volume"`
	Node     NodeID            `json:"node"`
	NodeName string            `json:"node_name"`
	State    VerificationState `json:"state"`
	Read     int64             `json:"read"`             // bytes that the node has read
	Size     int64             `json:"size"`             // bytes that it has to read; 0 while that is not known
	Damaged  int               `json:"damaged"`          // how many files differed from their checksums
	Files    []string          `json:"files,omitempty"`  // the first 100 of these, by their paths in the volume
	Reason   string            `json:"reason,omitempty"` // why the copy is unverified, or stays damaged
}
