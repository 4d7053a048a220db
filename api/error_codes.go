package api

import (
	"cmp"
	"slices"
)

// Code identifies why a request was rejected. Codes are stable, so programs can rely on them. Titles and details are human-readable and may
// change.
type Code string

// Error codes. Each has a row in codeTable.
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

// A codeRow has all that follows from an error code.
type codeRow struct {
	status   int       // the HTTP status
	title    string    // the title of the problem in an HTTP response
	exit     int       // the exit code of a command, if it is not the one that exitByStatus gives
	override *override // nil unless a client can accept the refusal
}

// An override lets a write with a known risk proceed. Its advice is added to the hint of the refusal.
type override struct{ advice string }

var codeTable = map[Code]codeRow{
	BadQuery:     {status: 400, title: "invalid query"},
	BadRequest:   {status: 400, title: "malformed request"},
	UnknownField: {status: 400, title: "the body has an unknown field"},

	Unauthorized: {status: 401, title: "the token is missing, invalid or expired"},
	Forbidden:    {status: 403, title: "permission denied, or cross-origin request"},
	WrongToken:   {status: 403, title: "the token does not match the cluster"},

	AddressNotFound:  {status: 404, title: "no such floating address"},
	AuctionExpired:   {status: 404, title: "the auction record has expired"},
	DomainNotFound:   {status: 404, title: "no such domain"},
	ImageNotFound:    {status: 404, title: "no such image"},
	JobNotFound:      {status: 404, title: "no such job"},
	LogsMissing:      {status: 404, title: "logs are missing", exit: exitError}, // the task exists
	NodeNotFound:     {status: 404, title: "no such node"},
	NotFound:         {status: 404, title: "no such path", exit: exitError}, // the address is wrong, not the name of an object
	ReceiverNotFound: {status: 404, title: "no such receiver"},
	SecretNotFound:   {status: 404, title: "no such secret"},
	TaskNotFound:     {status: 404, title: "no such task"},
	TokenNotFound:    {status: 404, title: "no such token"},
	VolumeNotFound:   {status: 404, title: "no such volume"},

	WrongMethod:   {status: 405, title: "method not allowed"},
	NotAcceptable: {status: 406, title: "no acceptable media type"},

	AmbiguousName:  {status: 409, title: "the name is ambiguous"},
	CopyOutdated:   {status: 409, title: "a copy still has the volume's former data", exit: exitError}, // the data has been replaced by then
	DomainTaken:    {status: 409, title: "the domain is taken"},
	GuardLost:      {status: 409, title: "a path would lose its access rules"},
	JobExists:      {status: 409, title: "the job already exists"},
	NeedsIsolation: {status: 409, title: "the job needs network isolation"},
	NewerRelease:   {status: 409, title: "the job was written by a newer version of orch"},
	NodeAlive:      {status: 409, title: "the node is alive"},
	NotMovable:     {status: 409, title: "the task cannot be moved"},
	NotRunning:     {status: 409, title: "the task is not running"},
	NotScalable:    {status: 409, title: "the job cannot be scaled"},
	OtherCluster:   {status: 409, title: "the node belongs to another cluster"},
	PortTaken:      {status: 409, title: "the port is taken"},
	RelayInUse:     {status: 409, title: "the node is the only relay for some nodes"},
	SecondWriter:   {status: 409, title: "a volume could get a second writer"},
	SecretExists:   {status: 409, title: "the secret already exists"},
	SecretInUse:    {status: 409, title: "the secret is in use"},
	TokenExists:    {status: 409, title: "the token already exists"},
	VolumeDiffers:  {status: 409, title: "the volume conflicts with an existing volume or its data"},
	VolumeExists:   {status: 409, title: "the volume already exists"},
	VolumeInUse:    {status: 409, title: "the volume is in use"},

	Stale:        {status: 412, title: "the job has changed since it was read"},
	TableFull:    {status: 413, title: "the cluster state is full", exit: exitRefused},
	TooLarge:     {status: 413, title: "too large"},
	WrongMedia:   {status: 415, title: "the body is not application/json"},
	WrongHost:    {status: 421, title: "host not allowed"},
	Invalid:      {status: 422, title: "a value is not allowed"},
	KeyReused:    {status: 422, title: "the idempotency key was used for another request", exit: exitRefused},
	NotSupported: {status: 422, title: "not supported by this version"},
	TooMany:      {status: 429, title: "too many streams"},

	Internal:        {status: 500, title: "internal error"},
	JoinFailed:      {status: 502, title: "the cluster could not be joined"},
	NodeUnreachable: {status: 502, title: "the node cannot be reached"},
	ClockOff:        {status: 503, title: "the clock of the node is wrong"},
	NotReady:        {status: 503, title: "the node is not ready"},
	TooFewNodes:     {status: 503, title: "the node reaches too few other nodes"},
	NoSpace:         {status: 507, title: "not enough disk space", exit: exitRefused},
	NotStored:       {status: 507, title: "no disk has stored the change yet"},

	// A client can accept these two, but the task still does not start, so there is no advice.
	BarredData:  {status: 409, title: "no eligible node has the task's data", override: &override{}},
	StepBlocked: {status: 409, title: "the step would write to the data of its running service", override: &override{}},

	OtherData: {status: 409, title: "a task would start with outdated data",
		override: &override{"to start without the latest data, use --without-data (in the API: accept=other_data)"}},
	ProjectChanged: {status: 409, title: "the job belongs to another project",
		override: &override{"to move the job, use orch update --project (in the API: accept=project_changed)"}},
	OtherOrigin: {status: 409, title: "the project was deployed from elsewhere",
		override: &override{"if the same project has moved, use orch deploy --take-over (in the API: accept=other_origin)"}},
	HiddenValue: {status: 422, title: "a value is the placeholder for a hidden value",
		override: &override{"if that is the real value, use accept=hidden_value in the API"}},
}

// The exit codes that an error code can cause. To list all, run: orch exit-codes.
const (
	exitError       = 1
	exitUsage       = 2
	exitNotFound    = 3
	exitRefused     = 4
	exitUnreachable = 7
	exitForbidden   = 8
)

// exitByStatus maps HTTP statuses to exit codes. All other statuses mean exitError.
var exitByStatus = map[int]int{
	400: exitUsage,
	401: exitForbidden,
	403: exitForbidden,
	404: exitNotFound,
	409: exitRefused,
	412: exitRefused,
	413: exitUsage,
	421: exitForbidden,
	422: exitUsage,
	429: exitUnreachable,
	503: exitUnreachable,
}

// CodeInfo describes how an error code is reported.
type CodeInfo struct {
	Status   int    // the HTTP status
	Title    string // a short description, which may change
	ExitCode int    // the exit code of the orch command
}

// Info returns how c is reported. An unknown code, such as one from a later release, has the status 500 and no title.
func (c Code) Info() CodeInfo {
	row := codeTable[c]
	status := cmp.Or(row.status, 500)
	return CodeInfo{Status: status, Title: row.title, ExitCode: cmp.Or(row.exit, exitByStatus[status], exitError)}
}

// OverridableCodes returns the sorted codes of the refusals that [WriteOptions.Accept] overrides.
func OverridableCodes() []Code {
	var codes []Code
	for code, row := range codeTable {
		if row.override != nil {
			codes = append(codes, code)
		}
	}
	slices.Sort(codes)
	return codes
}
