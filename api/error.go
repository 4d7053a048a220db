package api

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"
)

// Code identifies why a request was rejected. Codes are stable, so programs can rely on them. Titles and details are human-readable and may
// change.
type Code string

// Error codes. Package api/rest maps each to an HTTP status.
const (
	BadRequest      Code = "bad_request"      // the body is not valid JSON, or a value has the wrong type
	UnknownField    Code = "unknown_field"    // the body has a field that this version of orch does not recognize
	BadQuery        Code = "bad_query"        // the query has an unknown parameter or a malformed value
	Invalid         Code = "invalid"          // the request is well-formed, but a value is not allowed
	NotSupported    Code = "not_supported"    // the operation is not supported by this node's version, or by the target node's
	JobExists       Code = "job_exists"       // a job with that name already exists
	JobNotFound     Code = "job_not_found"    // the job does not exist
	TaskNotFound    Code = "task_not_found"   // the task does not exist
	LogsMissing     Code = "logs_missing"     // the task has run, but no node has its output, or all of it
	NodeNotFound    Code = "node_not_found"   // the node does not exist
	VolumeNotFound  Code = "volume_not_found" // the named volume does not exist, or is not on the given node
	ImageNotFound   Code = "image_not_found"  // the responding node does not have the image
	NeedsIsolation  Code = "needs_isolation"  // the job needs network isolation, and the cluster was neither isolated nor opened
	RelayInUse      Code = "relay_in_use"     // the node is the only relay between some nodes, so it cannot leave without force
	VolumeInUse     Code = "volume_in_use"    // a job mounts the volume, so it cannot be removed
	VolumeDiffers   Code = "volume_differs"   // one of the job's volumes already exists with a different driver or options
	VolumeExists    Code = "volume_exists"    // the volume exists, and the request does not ask to replace its data
	NoSpace         Code = "no_space"         // the node lacks disk space for a second version of the volume; nothing has changed
	CopyOutdated    Code = "copy_outdated"    // the volume's data was replaced, but one of its copies still has the former data
	PortTaken       Code = "port_taken"       // a port that the job needs on all nodes is in use by a running job or by orch itself
	SecretNotFound  Code = "secret_not_found" // the secret does not exist
	SecretInUse     Code = "secret_in_use"    // a job uses the secret, so it cannot be removed
	TokenExists     Code = "token_exists"     // an unexpired token with that name already exists
	TokenNotFound   Code = "token_not_found"  // the token does not exist
	NotRunning      Code = "not_running"      // the task is not running, so it cannot be restarted or run a command
	AuctionExpired  Code = "auction_expired"  // the auction record has expired, or the node that stored it is gone
	AmbiguousName   Code = "ambiguous_name"   // the name or prefix matches several nodes, or the job has several running tasks
	OtherCluster    Code = "other_cluster"    // the node is in another cluster, which it must leave first
	JoinFailed      Code = "join_failed"      // the cluster could not be joined; nothing has changed
	WrongToken      Code = "wrong_token"      // the join token does not match the cluster; nothing has changed
	NodeAlive       Code = "node_alive"       // the node is alive, so it cannot be removed
	NotScalable     Code = "not_scalable"     // jobs of this type cannot be scaled
	NotMovable      Code = "not_movable"      // the task is not bound to a node by its data, or its node is alive and no target is given
	NewerRelease    Code = "newer_release"    // the job was written by a newer version of orch, and this node would lose part of it
	Stale           Code = "stale"            // the job has changed since it was read
	KeyReused       Code = "key_reused"       // the idempotency key was already used for a different request
	NotReady        Code = "not_ready"        // the node is starting or stopping
	ClockOff        Code = "clock_off"        // the node's clock is too far out of sync with the other nodes
	TooFewNodes     Code = "too_few_nodes"    // the node reaches too few nodes to record the start of a job that runs at most once
	NotStored       Code = "not_stored"       // no disk has stored the change yet; it may still take effect
	NodeUnreachable Code = "node_unreachable" // the responding node cannot reach the node that must handle the request
	TooLarge        Code = "too_large"        // the body or the job is too large
	TableFull       Code = "table_full"       // the cluster state has reached its record limit
	TooMany         Code = "too_many"         // the node has too many open streams
	Unauthorized    Code = "unauthorized"     // the token is missing or wrong, was removed, or has expired
	Forbidden       Code = "forbidden"        // the token's role does not permit the operation, or the request is cross-origin
	WrongHost       Code = "wrong_host"       // the node does not accept the name in the Host header
	WrongMethod     Code = "wrong_method"     // the path does not support the HTTP method
	WrongMedia      Code = "wrong_media"      // the body is not application/json
	NotAcceptable   Code = "not_acceptable"   // the Accept header allows none of the available media types
	NotFound        Code = "not_found"        // the path does not exist
	Internal        Code = "internal"         // an internal error occurred in orch

	AddressNotFound  Code = "address_not_found"  // the floating address does not exist
	DomainNotFound   Code = "domain_not_found"   // no job uses the domain
	DomainTaken      Code = "domain_taken"       // the domain belongs to another project
	GuardLost        Code = "guard_lost"         // the write would leave a protected path without any access rule
	ReceiverNotFound Code = "receiver_not_found" // the notification receiver does not exist
	SecondWriter     Code = "second_writer"      // removing the node could give a volume a second writer
	SecretExists     Code = "secret_exists"      // the secret already exists with a different value
)

// Codes of the refusals that [WriteOptions.Accept] overrides. Each is also the code of the warning that the write then returns.
const (
	OtherData      Code = "other_data"      // a task would start with outdated data
	BarredData     Code = "data_barred"     // a task could not start, because no eligible node has its data
	StepBlocked    Code = "step_blocked"    // a pre_start step would write to the data of its running service
	ProjectChanged Code = "project_changed" // the write would replace a job of another project
	OtherOrigin    Code = "other_origin"    // the job's project was deployed from another repository or directory
	HiddenValue    Code = "hidden_value"    // a variable or volume option would get the placeholder for a hidden value
)

// FieldError describes an invalid field in a request body.
type FieldError struct {
	Pointer string `json:"pointer"` // the field, as a JSON pointer: "#/resources/cpus"
	Detail  string `json:"detail"`  // why the field is invalid
}

// PointerToken escapes a key for use in a JSON pointer in URI fragment form (RFC 6901). It truncates the key to 80 characters.
func PointerToken(key string) string {
	if runes := []rune(key); len(runes) > 80 {
		key = string(runes[:80]) + "…"
	}
	return url.PathEscape(pointerEscapes.Replace(key))
}

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1")

// Error describes why a request was rejected. Hint suggests a fix.
type Error struct {
	Code       Code          `json:"code"`
	Detail     string        `json:"detail"`
	Fields     []FieldError  `json:"errors,omitempty"` // the invalid fields of the request body
	Hint       string        `json:"hint,omitempty"`
	Current    *Job          `json:"current,omitempty"` // for Stale and JobExists: the current version of the job
	RetryAfter time.Duration `json:"-"`                 // for NotReady, ClockOff and TooMany: how long to wait before trying again
}

// Error returns the detail, followed by each field error.
func (e *Error) Error() string {
	if len(e.Fields) == 0 {
		return e.Detail
	}
	parts := make([]string, len(e.Fields))
	for i, f := range e.Fields {
		parts[i] = strings.TrimPrefix(f.Pointer, "#/") + ": " + f.Detail
	}
	return e.Detail + ": " + strings.Join(parts, "; ")
}

// Errorf returns an Error with a formatted detail.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Detail: fmt.Sprintf(format, args...)}
}

// WithHint returns a copy of e with a hint.
func (e *Error) WithHint(format string, args ...any) *Error {
	c := *e
	c.Hint = fmt.Sprintf(format, args...)
	return &c
}

// CodeOf returns the code of the *Error that err is or wraps, Internal if there is none, and ""
// if err is nil.
func CodeOf(err error) Code {
	var e *Error
	switch {
	case err == nil:
		return ""
	case errors.As(err, &e):
		return e.Code
	}
	return Internal
}
