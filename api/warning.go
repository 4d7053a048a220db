package api

// A Warning describes a risk to data or access in a request that has succeeded, or would succeed in the case of a dry run. Warnings
// are computed for each response, and are never stored.
type Warning struct {
	Code    WarningCode `json:"code"`
	Subject string      `json:"subject,omitempty"` // the volume, directory, domain or job that is at risk
	Detail  string      `json:"detail"`            // a human-readable description, which may change
	Hint    string      `json:"hint,omitempty"`    // how to avoid or undo the risk
}

// A WarningCode identifies the kind of a warning. Codes are stable, and later releases may add more.
type WarningCode string

// Warnings about data.
const (
	WarnSecondWriter WarningCode = "second_writer" // two tasks may write to the same data
	WarnSharedData   WarningCode = "shared_data"   // a job grows beyond one task, and its tasks write to the same files
	WarnOtherData    WarningCode = "other_data"    // a task may start with outdated data
	WarnDataBarred   WarningCode = "data_barred"   // a task cannot start, because no eligible node has its data
)
