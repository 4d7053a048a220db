package nodes_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// A bad request, with the status, the code and words of the problem that must answer it. Without a
// code it is refused by net/http, with text.
type bad struct {
	what   string
	m      message
	status int
	code   api.Code
	say    string
}

const goodJob = `{"name":"web","driver":"process","command":["sleep","1"]}`

// badRequests sends requests that are bad as HTTP or as JSON. None may store anything. What may not
// be in the fields of a job is tested in package api, and queries in api/rest.
func badRequests(ctx context.Context, t *testing.T, a *asker) {
	for _, group := range [][]bad{badBodies(), badTargets(), badHeaders(), badFraming()} {
		for _, tt := range group {
			t.Run(tt.what, func(t *testing.T) { refused(t, a, tt) })
		}
	}
	a.close()
	jobs, err := a.node.Service().Jobs(ctx)
	if err != nil || len(jobs) > 0 {
		t.Errorf("in the end there are %d jobs (%v), want none", len(jobs), err)
	}
}

func refused(t *testing.T, a *asker, tt bad) {
	t.Helper()
	res, body, err := a.ask(tt.m, rig.Patience)
	must(t, err)
	if res.StatusCode != tt.status {
		t.Errorf("status %d, want %d: %.300s", res.StatusCode, tt.status, body)
	}
	if err := a.check(tt.m, res, body); err != nil {
		t.Error(err)
	}
	var p struct {
		Code         api.Code
		Detail, Hint string
		Errors       []api.FieldError
	}
	_ = json.Unmarshal(body, &p) // a text leaves the code empty
	said := p.Detail + "\n" + p.Hint
	for _, e := range p.Errors {
		said += "\n" + e.Pointer + " " + e.Detail
	}
	if tt.code == "" {
		said = string(body)
	}
	if p.Code != tt.code || !strings.Contains(said, tt.say) {
		t.Errorf("code %q and words %q, want %q and %q", p.Code, said, tt.code, tt.say)
	}
	if len(body) > 64<<10 {
		t.Errorf("the refusal has %d bytes", len(body))
	}
}

func post(body string, header ...string) message { return wire("POST", "/v1/jobs", body, header...) }

func badBodies() []bad {
	return []bad{
		{"empty", post(""), 400, api.BadRequest, "empty"},
		{"blank", post(" \r\n\t "), 400, api.BadRequest, "empty"},
		{"malformed", post(`{"name":web}`), 400, api.BadRequest, "line 1, column 9"},
		{"cut off", post(`{"name":"web"`), 400, api.BadRequest, "not JSON"},
		{"NUL", post("\x00"), 400, api.BadRequest, "not JSON"},
		{"a list", post(`[` + goodJob + `]`), 400, api.BadRequest, "# must be an object, not a list"},
		{"a number", post(`7`), 400, api.BadRequest, "# must be an object, not 7"},
		{"null", post(`null`), 400, api.BadRequest, "# must be an object, not null"},
		{"NaN", post(`{"replicas":NaN}`), 400, api.BadRequest, "not JSON"},
		{"single quotes", post(`{'name':'web'}`), 400, api.BadRequest, "not JSON"},
		{"a comment", post(`{/* */}`), 400, api.BadRequest, "not JSON"},
		{"YAML", post("name: web\nimage: nginx\n"), 400, api.BadRequest, "not JSON"},
		{"a byte order mark", post("\xef\xbb\xbf" + goodJob), 400, api.BadRequest, "not JSON"},
		{"UTF-16", post("\xff\xfe{\x00}\x00"), 400, api.BadRequest, "UTF-8"},
		{"bad UTF-8", post("{\"name\":\"\xc3\x28\"}"), 400, api.BadRequest, "UTF-8"},
		{"trailing data", post(goodJob + `}`), 400, api.BadRequest, "after top-level value"},
		{"two jobs", post(goodJob + goodJob), 400, api.BadRequest, "after top-level value"},
		{"duplicate keys", post(`{"name":"web","name":"api","driver":"process","command":["true"]}`),
			400, api.BadRequest, "#/name is given twice"},
		{"nested too deep", post(`{"env":` + strings.Repeat(`{"a":`, 50_000) + `1` + strings.Repeat(`}`, 50_000) + `}`),
			400, api.BadRequest, "depth"},
		{"nested in a list", post(strings.Repeat("[", 500_000)), 400, api.BadRequest, "depth"},
		{"nested where it is not known",
			post(`{"x":` + strings.Repeat("[", 9000) + strings.Repeat("]", 9000) + `}`), 400, api.UnknownField, "#/x"},
		{"2 MiB", post(`{"name":"` + strings.Repeat("a", 2<<20) + `"}`), 413, api.TooLarge, "1048576"},
		{"2 MiB of blanks", post(strings.Repeat(" ", 2<<20)), 413, api.TooLarge, "1048576"},
		{"2 MiB for nothing", wire("POST", "/v1/pods", strings.Repeat(" ", 2<<20)), 404, api.NotFound, ""},
		{"2 MiB by no method", wire("PUT", "/v1/jobs", strings.Repeat(" ", 2<<20)), 405, api.WrongMethod, ""},
		{"2 MiB to another host", post(strings.Repeat(" ", 2<<20), "Host: evil.example"), 421, api.WrongHost, ""},
		{"20 MiB", post(strings.Repeat(" ", 20<<20)), 413, api.TooLarge, "1048576"},
		{"a job of 300 KiB", post(`{"name":"web","driver":"process","command":["true"],"env":{"A":"` +
			strings.Repeat("x", 300<<10) + `"}}`), 413, api.TooLarge, "limit"},
		{"300 KiB of keys", post(`{` + strings.Repeat(`"k":1,`, 50_000) + `"name":"web"}`), 400, api.BadRequest, "#/k is given twice"},
		{"a body where none is taken", wire("POST", "/v1/jobs/web/stop", `{"now":true}`), 400, api.BadRequest, "takes no body"},
		{"2 MiB where none is taken", wire("DELETE", "/v1/jobs/web", strings.Repeat(" ", 2<<20)), 413, api.TooLarge, "1048576"},
	}
}

func badTargets() []bad {
	get := func(target string) message { return wire("GET", target, "") }
	long := strings.Repeat("a", 300)
	return []bad{
		{"unknown job", get("/v1/jobs/nope"), 404, api.JobNotFound, "nope"},
		{"job of 300 characters", get("/v1/jobs/" + long), 404, api.JobNotFound, ""},
		{"job ../x", get("/v1/jobs/..%2Fx"), 404, api.JobNotFound, ""},
		{"job with a control character", get("/v1/jobs/%01%1b"), 404, api.JobNotFound, ""},
		{"tasks of no job", get("/v1/jobs/nope/tasks"), 404, api.JobNotFound, ""},
		{"stop of no job", wire("POST", "/v1/jobs/nope/stop", ""), 404, api.JobNotFound, ""},
		{"restart of no job", wire("POST", "/v1/jobs/nope/restart", ""), 404, api.JobNotFound, ""},
		{"remove of no job", wire("DELETE", "/v1/jobs/nope", ""), 404, api.JobNotFound, ""},
		{"unknown task", get("/v1/tasks/web.0"), 404, api.TaskNotFound, "web"},
		{"no task id", get("/v1/tasks/web"), 422, api.Invalid, "JOB.INDEX"},
		{"task -1", get("/v1/tasks/web.-1"), 422, api.Invalid, "JOB.INDEX"},
		{"task 10^30", get("/v1/tasks/web.1" + strings.Repeat("0", 30)), 422, api.Invalid, "JOB.INDEX"},
		{"attempt 0", get("/v1/tasks/web.0@0"), 422, api.Invalid, "JOB.INDEX"},
		{"logs of no task", get("/v1/tasks/web.0/logs"), 404, api.TaskNotFound, "web"},
		{"sheet of no task", get("/v1/tasks/web.0/auction"), 404, api.TaskNotFound, "web"},
		{"unknown node", get("/v1/nodes/nope"), 404, api.NodeNotFound, "nope"},
		{"node of 300 characters", get("/v1/nodes/" + long), 404, api.NodeNotFound, ""},
		{"drain of no node", wire("POST", "/v1/nodes/nope/drain", ""), 404, api.NodeNotFound, ""},
		{"forget the living", wire("DELETE", "/v1/nodes/self", ""), 409, api.NodeAlive, ""},
		{"no such path", get("/v1/pods"), 404, api.NotFound, "to list the paths, use GET /"},
		{"no such version", get("/v2/jobs"), 404, api.NotFound, ""},
		{"trailing slash", get("/v1/jobs/"), 404, api.NotFound, ""},
		{"double slash", wire("POST", "//v1/jobs", goodJob), 404, api.NotFound, ""},
		{"dots", get("/v1/../v1/jobs"), 404, api.NotFound, ""},
		{"etc/passwd", get("/../../etc/passwd"), 404, api.NotFound, ""},
		{"etc/passwd, escaped", get("/v1/%2e%2e%2f%2e%2e%2fetc%2fpasswd"), 404, api.NotFound, ""},
		{"bad percent-encoding", get("/v1/jobs/%zz"), 400, "", "400 Bad Request"},
		{"cut percent-encoding", get("/v1/jobs/%2"), 400, "", "400 Bad Request"},
		{"a blank in the path", get("/v1/jobs/a b"), 400, "", "400 Bad Request"},
		{"a control character in the path", get("/v1/jobs/\x01"), 400, "", "400 Bad Request"},
		{"not a path", get("v1/jobs"), 400, "", "400 Bad Request"},
		{"PUT", wire("PUT", "/v1/jobs", goodJob), 405, api.WrongMethod, "GET, HEAD, POST"},
		{"PATCH", wire("PATCH", "/v1/jobs", goodJob), 405, api.WrongMethod, ""},
		{"DELETE of all", wire("DELETE", "/v1/jobs", ""), 405, api.WrongMethod, ""},
		{"OPTIONS", wire("OPTIONS", "/v1/jobs", ""), 405, api.WrongMethod, ""},
		{"TRACE", wire("TRACE", "/v1/jobs", ""), 405, api.WrongMethod, ""},
		{"a method of lower case", wire("get", "/v1/jobs", ""), 405, api.WrongMethod, ""},
		{"a long method", wire(strings.Repeat("A", 5000), "/v1/jobs", ""), 405, api.WrongMethod, ""},
		{"GET of an action", get("/v1/jobs/web/scale"), 405, api.WrongMethod, "POST"},
		{"a star", wire("POST", "*", ""), 404, api.NotFound, ""},
		{"CONNECT", wire("CONNECT", "127.0.0.1:22", ""), 404, api.NotFound, ""},
		{"a semicolon in the query", get("/v1/jobs?limit=1;after=a"), 400, api.BadQuery, "semicolon"},
		{"a large query", get("/v1/jobs?label=" + strings.Repeat("a", 10_000)), 400, api.BadQuery, "label"},
		{"a huge query", get("/v1/jobs?label=" + strings.Repeat("a", 100<<10)), 431, "", "431"},
		{"10,000 parameters", get("/v1/jobs?" + strings.Repeat("a&", 10_000)), 400, api.BadQuery, ""},
	}
}

func badHeaders() []bad {
	list := func(header ...string) message { return wire("GET", "/v1/jobs", "", header...) }
	return []bad{
		{"a form", post(goodJob, "Content-Type: application/x-www-form-urlencoded"), 415, api.WrongMedia, "x-www-form"},
		{"text", post(goodJob, "Content-Type: text/plain"), 415, api.WrongMedia, "text/plain"},
		{"no type", post(goodJob, "Content-Type:"), 415, api.WrongMedia, "Content-Type: application/json"},
		{"a type that is none", post(goodJob, "Content-Type: ;;"), 415, api.WrongMedia, ""},
		{"charset", post(goodJob, "Content-Type: application/json; charset=utf-16"), 415, api.WrongMedia, "utf-16"},
		{"gzip", post("\x1f\x8b", "Content-Encoding: gzip"), 415, api.WrongMedia, "gzip"},
		{"bad Accept", list("Accept: text/html"), 406, api.NotAcceptable, "application/json"},
		{"bad Accept on a write", post(goodJob, "Accept: application/xml"), 406, api.NotAcceptable, "application/json"},
		{"Accept of none", list("Accept: */*;q=0"), 406, api.NotAcceptable, ""},
		{"foreign Host", list("Host: evil.example"), 421, api.WrongHost, "evil.example"},
		{"Host of a page that was rebound", post(goodJob, "Host: 127.0.0.1.evil.example:7070"), 421, api.WrongHost, ""},
		{"empty Host", list("Host:"), 421, api.WrongHost, ""},
		{"absolute target", wire("GET", "http://evil.example/v1/jobs", ""), 421, api.WrongHost, "evil.example"},
		{"foreign Origin", post(goodJob, "Origin: https://evil.example"), 403, api.Forbidden, ""},
		{"Origin null", post(goodJob, "Origin: null"), 403, api.Forbidden, ""},
		{"Origin of another port", post(goodJob, "Origin: http://localhost:1"), 403, api.Forbidden, ""},
		{"cross-site", post(goodJob, "Sec-Fetch-Site: cross-site"), 403, api.Forbidden, ""},
		{"no such host name", list("Host: [::1"), 421, api.WrongHost, ""},
		{"a header without a colon", list("Nonsense"), 400, "", "400 Bad Request"},
		{"a header with a control character", list("X-A: \x01"), 400, "", "400 Bad Request"},
		{"two Hosts", list("Host: localhost", "Host: evil.example"), 400, "", "400 Bad Request"},
		{"a huge header", list("X-A: " + strings.Repeat("a", 100<<10)), 431, "", "431"},
	}
}

// badFraming returns requests that do not make clear where they end, and what is not HTTP.
func badFraming() []bad {
	last := func(m message) message {
		m.last = true
		return m
	}
	bodiless := func(header ...string) message {
		return last(post("", append([]string{"Content-Type: application/json"}, header...)...))
	}
	chunked := func(chunks string, header ...string) message {
		m := bodiless(append([]string{"Transfer-Encoding: chunked"}, header...)...)
		m.text = append(m.text, chunks...)
		return m
	}
	sized := func(size string) message { return last(post(goodJob, "Content-Length: "+size)) }
	raw := func(text string) message { return message{method: "GET", target: "/", text: []byte(text), last: true} }
	return []bad{
		{"a transfer encoding that is none", post(goodJob, "Transfer-Encoding: gzip"), 501, "", "Unsupported transfer encoding"},
		{"two transfer encodings", post(goodJob, "Transfer-Encoding: gzip, chunked"), 501, "", "Unsupported transfer encoding"},
		{"a chunk that is none", chunked("zz\r\n"), 400, api.BadRequest, "the request body is incomplete"},
		{"a chunk of negative size", chunked("-5\r\nhello\r\n"), 400, api.BadRequest, "the request body is incomplete"},
		{"a chunk of huge size", chunked("ffffffffffffffffff\r\n"), 400, api.BadRequest, "the request body is incomplete"},
		{"a chunk that goes on", chunked("2\r\n{}}\r\n0\r\n\r\n"), 400, api.BadRequest, "the request body is incomplete"},
		{"2 MiB in chunks", chunked(strings.Repeat("1000\r\n"+strings.Repeat(" ", 4096)+"\r\n", 512) + "0\r\n\r\n"),
			413, api.TooLarge, "1048576"},
		{"chunks and a length", chunked("2\r\n[]\r\n0\r\n\r\n", "Content-Length: 3"), 400, api.BadRequest, "must be an object"},
		{"a negative length", sized("-1"), 400, "", "400 Bad Request"},
		{"a length that is none", sized("many"), 400, "", "400 Bad Request"},
		{"a huge length", sized("99999999999999999999"), 400, "", "400 Bad Request"},
		{"too short a length", sized("10"), 400, api.BadRequest, "not JSON"},
		{"two lengths", post(goodJob, "Content-Length: 5", "Content-Length: 6"), 400, "", "400 Bad Request"},
		{"2 MiB that are only announced", bodiless("Content-Length: 2097152", "Expect: 100-continue"), 413, api.TooLarge, "1048576"},
		{"an expectation that is none", last(post(goodJob, "Expect: miracle")), 417, "", ""},
		{"no Host", raw("GET /v1/jobs HTTP/1.1\r\n\r\n"), 400, "", "Host"},
		{"HTTP/1.0 without a Host", raw("GET / HTTP/1.0\r\n\r\n"), 421, api.WrongHost, ""},
		{"HTTP/3.0", raw("GET / HTTP/3.0\r\nHost: localhost\r\n\r\n"), 505, "", "505"},
		{"no version", raw("GET /\r\n\r\n"), 400, "", "400 Bad Request"},
		{"not HTTP", raw("SSH-2.0-OpenSSH_9.9\r\n\r\n"), 400, "", "400 Bad Request"},
	}
}
