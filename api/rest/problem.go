package rest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// problemType is the prefix of a problem's type, which ends in the error code. The URL does not
// lead to the documentation, but it must not change, because clients may compare it.
const problemType = "https://github.com/exitae337/orchestergo/blob/main/api/rest/PROBLEMS.md#"

// maxProblem is the maximum number of bytes that the client reads from an error response.
const maxProblem = 2 << 20

// kinds maps each error code to its HTTP status and title.
var kinds = map[api.Code]struct {
	status int
	title  string
}{
	api.BadRequest:      {http.StatusBadRequest, "malformed request"},
	api.UnknownField:    {http.StatusBadRequest, "the body has an unknown field"},
	api.BadQuery:        {http.StatusBadRequest, "invalid query"},
	api.Invalid:         {http.StatusUnprocessableEntity, "a value is not allowed"},
	api.NotSupported:    {http.StatusUnprocessableEntity, "not supported by this version"},
	api.JobExists:       {http.StatusConflict, "the job already exists"},
	api.JobNotFound:     {http.StatusNotFound, "no such job"},
	api.VolumeNotFound:  {http.StatusNotFound, "no such volume"},
	api.ImageNotFound:   {http.StatusNotFound, "no such image"},
	api.NeedsIsolation:  {http.StatusConflict, "the job needs network isolation"},
	api.RelayInUse:      {http.StatusConflict, "the node is the only relay for some nodes"},
	api.VolumeInUse:     {http.StatusConflict, "the volume is in use"},
	api.SecretNotFound:  {http.StatusNotFound, "no such secret"},
	api.VolumeDiffers:   {http.StatusConflict, "the volume conflicts with an existing volume or its data"},
	api.VolumeExists:    {http.StatusConflict, "the volume already exists"},
	api.CopyOutdated:    {http.StatusConflict, "a copy still has the volume's former data"},
	api.NoSpace:         {http.StatusInsufficientStorage, "not enough disk space"},
	api.PortTaken:       {http.StatusConflict, "the port is taken"},
	api.SecretInUse:     {http.StatusConflict, "the secret is in use"},
	api.TokenExists:     {http.StatusConflict, "the token already exists"},
	api.TokenNotFound:   {http.StatusNotFound, "no such token"},
	api.TaskNotFound:    {http.StatusNotFound, "no such task"},
	api.LogsMissing:     {http.StatusNotFound, "logs are missing"},
	api.NodeNotFound:    {http.StatusNotFound, "no such node"},
	api.NotRunning:      {http.StatusConflict, "the task is not running"},
	api.AuctionExpired:  {http.StatusNotFound, "the auction record has expired"},
	api.AmbiguousName:   {http.StatusConflict, "the name is ambiguous"},
	api.OtherCluster:    {http.StatusConflict, "the node belongs to another cluster"},
	api.JoinFailed:      {http.StatusBadGateway, "the cluster could not be joined"},
	api.WrongToken:      {http.StatusForbidden, "the token does not match the cluster"},
	api.NodeAlive:       {http.StatusConflict, "the node is alive"},
	api.NotMovable:      {http.StatusConflict, "the task cannot be moved"},
	api.NotScalable:     {http.StatusConflict, "the job cannot be scaled"},
	api.NewerRelease:    {http.StatusConflict, "the job was written by a newer version of orch"},
	api.Stale:           {http.StatusPreconditionFailed, "the job has changed since it was read"},
	api.KeyReused:       {http.StatusUnprocessableEntity, "the idempotency key was used for another request"},
	api.NotReady:        {http.StatusServiceUnavailable, "the node is not ready"},
	api.ClockOff:        {http.StatusServiceUnavailable, "the clock of the node is wrong"},
	api.TooFewNodes:     {http.StatusServiceUnavailable, "the node reaches too few other nodes"},
	api.NotStored:       {http.StatusInsufficientStorage, "no disk has stored the change yet"},
	api.NodeUnreachable: {http.StatusBadGateway, "the node cannot be reached"},
	api.TooLarge:        {http.StatusRequestEntityTooLarge, "too large"},
	api.TableFull:       {http.StatusRequestEntityTooLarge, "the cluster state is full"},
	api.TooMany:         {http.StatusTooManyRequests, "too many streams"},
	api.Unauthorized:    {http.StatusUnauthorized, "the token is missing, invalid or expired"},
	api.Forbidden:       {http.StatusForbidden, "permission denied, or cross-origin request"},
	api.WrongHost:       {http.StatusMisdirectedRequest, "host not allowed"},
	api.WrongMethod:     {http.StatusMethodNotAllowed, "method not allowed"},
	api.WrongMedia:      {http.StatusUnsupportedMediaType, "the body is not application/json"},
	api.NotAcceptable:   {http.StatusNotAcceptable, "no acceptable media type"},
	api.NotFound:        {http.StatusNotFound, "no such path"},
	api.Internal:        {http.StatusInternalServerError, "internal error"},

	api.DomainNotFound:   {http.StatusNotFound, "no such domain"},
	api.DomainTaken:      {http.StatusConflict, "the domain is taken"},
	api.GuardLost:        {http.StatusConflict, "a path would lose its access rules"},
	api.AddressNotFound:  {http.StatusNotFound, "no such floating address"},
	api.ReceiverNotFound: {http.StatusNotFound, "no such receiver"},
	api.SecondWriter:     {http.StatusConflict, "a volume could get a second writer"},
	api.SecretExists:     {http.StatusConflict, "the secret already exists"},

	api.OtherData:      {http.StatusConflict, "a task would start with outdated data"},
	api.BarredData:     {http.StatusConflict, "no eligible node has the task's data"},
	api.StepBlocked:    {http.StatusConflict, "the step would write to the data of its running service"},
	api.ProjectChanged: {http.StatusConflict, "the job belongs to another project"},
	api.OtherOrigin:    {http.StatusConflict, "the project was deployed from elsewhere"},
	api.HiddenValue:    {http.StatusUnprocessableEntity, "a value is the placeholder for a hidden value"},
}

// Status returns the HTTP status of a code, and 500 for an unknown code.
func Status(code api.Code) int {
	if k, ok := kinds[code]; ok {
		return k.status
	}
	return http.StatusInternalServerError
}

// problem is an error response in the RFC 9457 problem details format.
type problem struct {
	Type     string           `json:"type"`
	Title    string           `json:"title"`
	Status   int              `json:"status"`
	Detail   string           `json:"detail"`
	Instance string           `json:"instance"`
	Code     api.Code         `json:"code"`
	Errors   []api.FieldError `json:"errors,omitempty"`
	Hint     string           `json:"hint,omitempty"`
	Current  *api.Job         `json:"current,omitempty"`
}

// asError returns the *api.Error in err's chain, or an Internal error with err's message.
func asError(err error) *api.Error {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e
	}
	return &api.Error{Code: api.Internal, Detail: err.Error()}
}

// problemOf converts e to a problem. The instance is the request path.
func problemOf(e *api.Error, instance string) problem {
	return problem{
		Type: problemType + string(e.Code), Title: kinds[e.Code].title, Status: Status(e.Code),
		Detail: e.Detail, Instance: instance, Code: e.Code,
		Errors: e.Fields, Hint: e.Hint, Current: e.Current,
	}
}

// ProblemJSON encodes e as an API error response, on one line without a trailing newline. The instance field is empty.
func ProblemJSON(e *api.Error) ([]byte, error) { return json.Marshal(problemOf(e, "")) }

// writeProblem writes err as an error response.
func writeProblem(w http.ResponseWriter, r *http.Request, err error) {
	about := ""
	if strings.HasPrefix(r.URL.Path, pathJobs) || strings.HasPrefix(r.URL.Path, "/v1/tasks") {
		about = pathName(r)
	}
	e := readerOf(w).Fault(about, asError(err))

	p := problemOf(e, r.URL.EscapedPath())
	if p.Status == http.StatusServiceUnavailable || p.Status == http.StatusTooManyRequests {
		seconds := max(1, math.Ceil(e.RetryAfter.Seconds()))
		w.Header().Set("Retry-After", strconv.FormatFloat(seconds, 'f', 0, 64))
	}
	_ = writeBody(w, "application/problem+json", p.Status, p) // cannot fail: all fields can be encoded
}

// readProblem decodes an error response. It returns an *api.Error if the body contains this API's problem details. It does not close the
// body.
func readProblem(res *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(res.Body, maxProblem))
	if err != nil {
		return fmt.Errorf("cannot read the response %s: %w", res.Status, err)
	}
	var p problem
	if json.Unmarshal(body, &p) != nil || p.Code == "" {
		text := strings.TrimSpace(string(body))
		return fmt.Errorf("unexpected response %s (is this the address of an orch API?): %.200q", res.Status, text)
	}
	e := &api.Error{Code: p.Code, Detail: p.Detail, Fields: p.Errors, Hint: p.Hint, Current: p.Current}
	if seconds, err := strconv.ParseUint(res.Header.Get("Retry-After"), 10, 31); err == nil {
		e.RetryAfter = time.Duration(seconds) * time.Second
	}
	return e
}
