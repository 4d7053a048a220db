package rest_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// requestHeaders describes the headers of requests, by name.
var requestHeaders = map[string]struct {
	schema object
	about  string
}{
	"If-Match": {object{"type": "string"},
		"ETags, or * for any; if the job has none of them, the response is 412 and nothing changes"},
	"If-None-Match": {object{"type": "string"}, "with *, the response is 412 if there is a job of that name"},
	"Orch-Digest": {object{"type": "string", "enum": []string{"keep"}},
		"with keep, a digest that is missing or empty is left unresolved, and no registry is queried"},
	"Idempotency-Key": {object{"type": "string", "maxLength": 255},
		"identifies the request; a request that is sent again with the same key, to any node, is carried out only once, unless a partition separates the two nodes. A job remembers its last 14 keys"},
}

// examples has a value of each type in an answer, by the name of its schema. Routes have those of requests.
var examples = map[string]any{
	"Aside":             oneAside(),
	"Cluster":           oneCluster(),
	"Container":         oneContainer(),
	"ComposeContainer":  oneComposeContainer(),
	"Digest":            oneDigest(),
	"Explanation":       exampleExplanation(),
	"ExecEntry":         api.ExecEntry{End: &api.ExecEnd{ExitCode: 0}},
	"ImageLoad":         api.ImageLoad{Image: "app:1", ID: "sha256:" + strings.Repeat("9f", 32)},
	"PresentLayers":     api.PresentLayers{Present: 1},
	"ImageCopy":         api.ImageCopy{Node: nodeB, NodeName: "n2", Progress: "40% of 104MiB from n1"},
	"Joined":            api.Joined{Cluster: oneCluster()},
	"Generation":        generations()[0],
	"Job":               exampleJob(),
	"LogEntry":          api.LogLine{Time: noon, Task: "web.0", Epoch: 2, Node: "n1", Stream: "stdout", Line: "listening on 80"},
	"Node":              oneNode(),
	"Problem":           exampleProblem(),
	"Usage":             oneUsage(),
	"Rotated":           oneRotated(),
	"Session":           api.Session{Token: "orch-session-1-…", ExpiresAt: noon},
	"Sheet":             oneSheet(),
	"Task":              oneTask(),
	"Version":           oneVersion(),
	"Event":             oneEvent(),
	"NodePath":          api.NodePath{Found: api.PathEmpty},
	"NamedService":      oneService(),
	"MissingImage":      oneMissingImage(),
	"ImageList":         oneImageList(),
	"ImageReport":       oneImageReport(),
	"Alert":             oneAlert(),
	"NodeLoss":          oneLoss(),
	"TaskMove":          oneMove(api.MovePlanned),
	"RebalanceProgress": object{"move": oneMove(api.MoveDone)},
	"Verification":      verified()[1],
	"VolumeCopy":        oneVolume(),
	"DeletedVolumes":    api.DeletedVolumes{Volumes: []api.DeletedVolume{}, Unreachable: []string{"n2"}},
	"VolumeDeletion":    api.VolumeDeletion{Name: "pgdata@3f9a2c1b", Engine: oneVolume().Engine, Outcome: api.DeletionRestorable},
	"DeployedValue":     api.DeployedValue{Project: "shop", Version: "9f31c2e04be0a117"},
	"Secret":            oneSecret(),
	"WrittenSecret":     api.WrittenSecret{Secret: oneSecret(), Restarts: []string{"db"}},
	"Token":             oneToken(),
	"NewToken":          api.NewToken{Token: oneToken(), Value: "orch-api-2-…"},
	"Receiver":          api.Receiver{Name: "ntfy", Format: api.ReceiverNtfy, Host: "ntfy.example", CreatedAt: noon, Sender: "n1"},
	"FloatingAddress":   oneAddress(),
	"ReceiverTest":      api.ReceiverTest{Name: "ntfy", Sender: "n1"},
	"DomainStatus": api.DomainStatus{
		Name: "shop.example.org", State: api.DomainReady, Source: api.SourceAuthority, Issuer: "Let's Encrypt",
		Routes: []api.DomainRoute{{Job: "web", Domain: api.Domain{Name: "shop.example.org", Port: 8080}}},
	},
	"DomainSettings": api.DomainSettings{Authority: api.DefaultAuthority},

	"NetworkList":     exampleNetworks,
	"IsolationReport": exampleIsolationReport,
	"Isolation":       api.Isolation{Isolated: new(true)},

	"RequestLogSettings": api.RequestLogSettings{Mode: api.RequestLogOn},

	"Waited":         rest.WaitedFor(exampleJob()),
	"ProjectRelease": oneRelease(),
	"ProjectLock":    api.ProjectLock{Granted: true, By: "ci", Since: noon},
	"Stats":          oneStats(),
	"MetricsTarget":  exampleTarget(),
}

func exampleJob() api.Job {
	job := webJob().Spec()
	job.Command, job.Env = []string{}, map[string]string{"LANG": "C.UTF-8"}
	job.ID, job.Generation, job.ETag, job.CreatedAt, job.UpdatedAt, job.Coordinator = "web-1767355200000",
		4, "4-9f3ac1d2", noon, noon, nodeA
	job.Template = "63fa53092e2f"
	job.Status = &api.Status{State: api.JobDegraded, Wanted: 3, Running: 2, Pending: 1, Reason: "web.2: no capacity"}
	return job
}

func exampleProblem() rest.Problem {
	return rest.Problem{Type: rest.ProblemType + "invalid", Title: "a value is not allowed",
		Status: 422, Detail: "the job is not valid", Instance: "/v1/jobs",
		Code: api.Invalid, Errors: []api.FieldError{{Pointer: "#/resources/cpus", Detail: "must be from 0 to 1000000"}},
		Hint: "orch help exit-codes"}
}

func exampleExplanation() api.Explanation {
	e := oneExplanation()
	e.Job = exampleJob()
	return e
}

// always are the errors that every request can get.
var always = []api.Code{api.BadQuery, api.NotAcceptable, api.Unauthorized, api.Forbidden, api.WrongHost, api.Internal}

// TestOpenAPI generates the document from the routes, the types and their comments, and compares it
// with openapi.json.
func TestOpenAPI(t *testing.T) {
	checkNames(t)
	got, err := layout(describe(t))
	testkit.Must(t, err)
	if want := testkit.Golden(t, "openapi.json", got); got != want {
		t.Error("openapi.json does not match the routes and types. To generate it: UPDATE_GOLDEN=1 go test ./api/rest -run OpenAPI")
	}
}

// checkNames checks that each route has a unique id.
func checkNames(t *testing.T) {
	t.Helper()
	ids := map[string]string{}
	for _, rt := range rest.Routes() {
		key := rt.Method + " " + pathOf(rt)
		if other, taken := ids[rt.ID]; taken || rt.ID == "" {
			t.Errorf("%s has the id %q, as has %q", key, rt.ID, other)
		}
		ids[rt.ID] = key
	}
}

func pathOf(rt rest.Route) string { return strings.TrimSuffix(rt.Path, "{$}") }

// describe returns the document.
func describe(t *testing.T) object {
	t.Helper()
	s := schemas{readSource(t, "..", "."), object{}}
	paths := object{}
	for _, rt := range rest.Routes() {
		path, _ := paths[pathOf(rt)].(object)
		if path == nil {
			path = object{}
			paths[pathOf(rt)] = path
		}
		path[strings.ToLower(rt.Method)] = operation(t, s, rt)
	}
	problems := refusals(s)
	for name := range s.named {
		schema := s.named[name].(object)
		if schema["type"] != "object" {
			continue
		}
		if example, ok := examples[name]; ok {
			schema["example"] = example
		}
	}
	return object{
		"openapi": "3.0.3",
		"info": object{
			"title": "orch", "version": "1", "license": object{"name": "MIT"},
			"description": "A container scheduler without a master: any node answers any request. Lists are plain arrays, and metadata about the response is in its headers. " +
				"Within /v1, fields are only added, so ignore those that you do not know. Errors are problems (RFC 9457), and programs can rely on their code. After a 5xx a write may have happened: retry with the same Idempotency-Key to find out.",
		},
		"servers":  []any{object{"url": "/"}},
		"security": []any{object{}, object{"token": []any{}}},
		"paths":    paths,
		"components": object{
			"schemas": s.named, "responses": problems, "headers": headers(),
			"securitySchemes": object{"token": object{"type": "http", "scheme": "bearer",
				"description": "not required on loopback; to print the token, run on a node: orch token --api. " +
					"Each operation lists its roles in x-roles. A deploy token can change only its own projects, and read only their logs"}},
		},
	}
}

// operation returns the description of one route.
func operation(t *testing.T, s schemas, rt rest.Route) object {
	t.Helper()
	codes := slices.Concat(always, rt.Fails)
	o := object{"operationId": rt.ID, "summary": rt.About, "parameters": parametersOf(t, rt)}
	o["x-roles"], o["description"] = rt.Roles, describeRoles(rt)
	if rt.In != nil {
		body := s.of(reflect.TypeOf(rt.In), true)
		if ref, ok := body["$ref"].(string); ok && rt.Example != "" {
			s.named[strings.TrimPrefix(ref, "#/components/schemas/")].(object)["example"] = json.RawMessage(rt.Example)
		}
		content := object{"application/json": object{"schema": body}}
		if _, isJob := rt.In.(api.Job); isJob {
			content["application/yaml"] = object{"schema": body}
		}
		o["requestBody"] = object{"required": !rt.Optional, "content": content}
		codes = append(codes, api.BadRequest, api.UnknownField, api.NotSupported, api.Invalid, api.WrongMedia, api.TooLarge)
	} else if rt.Archive {
		o["requestBody"] = object{"required": true,
			"content": object{"application/x-tar": object{"schema": object{"type": "string", "format": "binary"}}}}
		codes = append(codes, api.BadRequest, api.NotSupported, api.Invalid, api.WrongMedia, api.TooLarge)
	} else if rt.Method != http.MethodGet {
		codes = append(codes, api.BadRequest, api.NotSupported, api.TooLarge)
	}
	if rt.Write {
		codes = append(codes, api.NotReady, api.ClockOff, api.Stale, api.TableFull, api.TooFewNodes)
	}
	if rt.Method != http.MethodGet && slices.Contains(codes, api.NotReady) {
		codes = append(codes, api.NotStored)
	}
	responses := answers(s, rt)
	slices.Sort(codes)
	codes = slices.Compact(codes)
	for _, code := range codes {
		status := strconv.Itoa(rest.Status(code))
		responses[status] = object{"$ref": "#/components/responses/Problem" + status}
	}
	o["responses"], o["x-codes"] = responses, codes
	return o
}

// describeRoles says who may use a route, for the viewers that hide x-roles.
func describeRoles(rt rest.Route) string {
	if rt.Path == "/healthz" {
		return "Requires no token."
	}
	var names []string
	for _, role := range rt.Roles {
		names = append(names, string(role))
	}
	return "Roles: " + strings.Join(names, ", ") + "."
}

// TestDescribedRoles checks that the server refuses the roles that the document leaves out.
func TestDescribedRoles(t *testing.T) {
	srv := serve(t, projects(), withTokens)
	described := map[string]string{}
	for _, rt := range rest.Routes() {
		described[rt.ID] = describeRoles(rt)
		for value, token := range tokens {
			if !slices.Contains(rt.Roles, token.Role) && rt.Path != "/healthz" {
				status, _ := askWith(t, srv.URL, rt.Method, wildcard.ReplaceAllString(pathOf(rt), "shop-web"), "", value)
				equal(t, rt.ID+" as "+token.Name, status, http.StatusForbidden)
			}
		}
	}
	equal(t, "listJobs", described["listJobs"], "Roles: read, deploy, admin.")
	equal(t, "putJob", described["putJob"], "Roles: deploy, admin.")
	equal(t, "createToken", described["createToken"], "Roles: admin.")
}

var wildcard = regexp.MustCompile(`\{(\w+)\}`)

func parametersOf(t *testing.T, rt rest.Route) []any {
	t.Helper()
	list := []any{}
	for _, m := range wildcard.FindAllStringSubmatch(rt.Path, -1) {
		at := slices.IndexFunc(rest.Wildcards(), func(p rest.Parameter) bool { return p.Name == m[1] })
		if at < 0 {
			t.Fatalf("%s %s: the wildcard is %s, want id or name", rt.Method, rt.Path, m[1])
		}
		p := rest.Wildcards()[at]
		list = append(list, object{"in": "path", "name": p.Name, "schema": p.Schema, "description": p.About, "required": true})
	}
	for _, p := range rt.Parameters {
		if p.About == "" || p.Schema.Type == "" {
			t.Errorf("%s %s: the parameter %s lacks a description or a type", rt.Method, rt.Path, p.Name)
		}
		list = append(list, object{"in": "query", "name": p.Name, "schema": p.Schema, "description": p.About})
	}
	addHeader := func(name string) {
		h := requestHeaders[name]
		list = append(list, object{"in": "header", "name": name, "schema": h.schema, "description": h.about})
	}
	if rt.Write {
		for _, name := range []string{"If-Match", "If-None-Match", "Idempotency-Key"} {
			addHeader(name)
		}
	}
	if rt.ID == "rollBackJob" {
		addHeader("Idempotency-Key")
	}
	if rt.Method == http.MethodPut {
		addHeader("Orch-Digest")
	}
	return list
}

// answers returns the description of the successful answers of a route.
func answers(s schemas, rt rest.Route) object {
	content := object{}
	for _, media := range rt.Media {
		name, _, _ := strings.Cut(media, ";")
		schema := object{"type": "string"}
		if name == "application/x-tar" {
			schema["format"] = "binary"
		} else if strings.HasPrefix(name, "application/") {
			schema = s.of(reflect.TypeOf(rt.Out), false)
		}
		content[name] = object{"schema": schema}
	}
	heads := []string{"Orch-Node", "Orch-View"}
	if _, isJob := rt.Out.(api.Job); isJob {
		heads = append(heads, "ETag")
	}
	if rt.Write {
		heads = append(heads, "Orch-Durable", "Orch-Existed", "Orch-Refused", "Orch-Unresolved", "Warning")
	}
	if rt.Write || slices.Contains([]string{"planJob", "rollBackJob", "rollBackProject"}, rt.ID) {
		heads = append(heads, "Orch-Request-Warning")
	}
	if !rt.Write && rt.Method != http.MethodGet {
		heads = append(heads, "Orch-Durable", "Warning")
	}
	if rt.Ordered {
		heads = append(heads, "Orch-Consistency")
	}
	if slices.Contains(rt.Query, "limit") {
		heads = append(heads, "Link")
	}
	if _, isLog := rt.Out.(api.LogEntry); isLog {
		heads = append(heads, "Orch-Log-Unreachable", "Orch-Log-Faults")
	}
	answer := func(about string, more ...string) object {
		h := object{}
		for _, name := range slices.Concat(heads, more) {
			h[name] = object{"$ref": "#/components/headers/" + name}
		}
		return object{"description": about, "headers": h, "content": content}
	}
	responses := object{}
	switch {
	case rt.Status == http.StatusCreated:
		responses["201"] = answer("created", "Location")
		responses["200"] = answer("the job already exists")
	case rt.Status == http.StatusAccepted:
		responses["202"] = answer("started; continues in the background")
	case rt.Status == http.StatusSwitchingProtocols:
		responses["101"] = object{"description": webSocket}
		if rt.ID == "forwardPort" {
			responses["101"] = object{"description": portSocket}
		}
		responses["200"] = answer("only for HEAD: the task exists")
	default:
		responses["200"] = answer("done")
	}
	if slices.Contains(rt.Query, "wait") {
		responses["200"] = answer("done", "ETag", "Orch-Revision")
		responses["304"] = unchanged()
	}
	if rt.Write {
		responses["202"] = answer("done, but not enough nodes have it on disk yet; it is still being copied")
	}
	return responses
}

// portSocket describes the messages of the route forwardPort.
const portSocket = "The node has connected to the task, and the connection is a WebSocket from now on. In both directions, a binary message " +
	"has bytes of the TCP connection, an empty one is their end, and text messages only keep the connection alive. " +
	"If the WebSocket ends before both directions have, the TCP connection is reset."

// webSocket describes the messages of the route attachTask, which OpenAPI has no words for.
const webSocket = "The connection is a WebSocket from now on. The first message is the command, an ExecSpec. " +
	`Later messages that begin with { are JSON: the client sends {"rows":24,"cols":80} or {"signal":"TERM"}, ` +
	`and the node {"stdin":N} if it takes N more bytes of input, and at last {"end":{"exit_code":0}} or {"error":{"code":"not_running","detail":"…","hint":"…"}}. ` +
	"All other messages begin with a byte that names a stream, followed by its data: 0 for stdin, where a message without data is its end, 1 for stdout and 2 for stderr. " +
	"The client closes the connection after the last message. If it does so earlier, the node ends the command."

// unchanged returns the description of the answer if nothing has changed.
func unchanged() object {
	h := object{}
	for _, name := range []string{"ETag", "Orch-Node", "Orch-Revision", "Orch-View"} {
		h[name] = object{"$ref": "#/components/headers/" + name}
	}
	return object{"description": "the ETag still matches If-None-Match", "headers": h}
}

// headers returns the descriptions of the headers of answers.
func headers() object {
	all := object{}
	for name, about := range map[string]string{
		"Accept":           "the media type that a body must have",
		"Allow":            "the methods that the path supports",
		"ETag":             "the version of the job; for other responses, the same as Orch-Revision",
		"Link":             "the next page, if there are more than limit",
		"Location":         "the path of the job",
		"Orch-Consistency": "ordered, if the request behaved as on a single server; otherwise unordered; reason=timeout (or membership, minority). Errors can have it too. A read that sends this header with the value local gets the node's own view",
		"Orch-Durable":     "how many nodes have the write on disk, and how many must have it for it to be safe: 3/3. Except for jobs, it can be missing if the cluster state has not changed",
		"Orch-Existed":     "true if nothing was written, because the job was already up to date",
		"Orch-Node":        "the responding node: vps1;id=8Qm3vT4k",
		"Orch-Refused":     "the registry's error message, percent-encoded, if the image requires a different login",
		"Orch-Revision":    "changes whenever the content of the response changes; can be sent in If-None-Match",
		"Orch-Unresolved":  "why the image's digest could not be looked up, percent-encoded; an unchanged image keeps its digest",
		"Orch-View":        "how much of the cluster that node sees, and its protocol version: alive=2, known=3, synced, isolated, protocol=4",
		"Retry-After":      "how many seconds to wait before trying again",
		"WWW-Authenticate": "Bearer",
		"Warning":          "199: how many nodes have the write on disk so far",

		"Orch-Request-Warning": "one Warning as JSON, repeated for as many as fit in 2500 bytes. " +
			"A rollback sends it as a trailer",
		"Orch-Log-Unreachable": "up to 32 nodes whose lines are missing, " +
			"because they were known to be unreachable when the response began: n2, n5",
		"Orch-Log-Faults": "sent as a trailer after text: up to 100 tasks whose lines are missing for any reason, " +
			"as in n2: web.2: node unreachable. JSON lines have entries with an error instead",
	} {
		all[name] = object{"description": about, "schema": object{"type": "string"}}
	}
	return all
}

// refusals returns the descriptions of the errors, one for each status.
func refusals(s schemas) object {
	problem := s.of(reflect.TypeFor[rest.Problem](), false)
	codes := s.named["Code"].(object)
	byStatus := map[int][]string{}
	var table []string
	for _, code := range s.source.values["Code"] {
		status := rest.Status(api.Code(code))
		byStatus[status] = append(byStatus[status], code)
		table = append(table, fmt.Sprintf("- `%s` (%d): %s", code, status, s.source.notes["Code."+code]))
	}
	codes["description"] = "Says why the request was refused. Programs can rely on it.\n\n" + strings.Join(table, "\n")
	responses := object{}
	for _, status := range slices.Sorted(maps.Keys(byStatus)) {
		h := object{}
		heads := []string{"Orch-Node", "Orch-View"}
		if slices.Contains([]int{401, 403, 421}, status) { // these can go to anybody, so they do not name the node
			heads = nil
		}
		for _, name := range append(heads, headersOf[status]...) {
			h[name] = object{"$ref": "#/components/headers/" + name}
		}
		responses["Problem"+strconv.Itoa(status)] = object{
			"description": strings.Join(byStatus[status], ", "), "headers": h,
			"content": object{"application/problem+json": object{"schema": problem}},
		}
	}
	return responses
}

var headersOf = map[int][]string{401: {"WWW-Authenticate"}, 405: {"Allow"}, 415: {"Accept"}, 503: {"Retry-After"}}
