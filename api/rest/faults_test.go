package rest_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// TestAllFaultsAtOnce sends bodies with several kinds of faults.
func TestAllFaultsAtOnce(t *testing.T) {
	for _, tt := range []struct {
		body string
		code api.Code
		at   string // pointers, in order
	}{
		{`{"name":"../x","image":"x","replicas":"3","pull":"maybe"}`, api.BadRequest, "#/replicas #/name #/pull"},
		{`{"name":"web","image":"x","replcas":3,"max_parallel":-1}`, api.UnknownField, "#/replcas #/max_parallel"},
		{`{"name":"web","image":7,"zzz":1,"project":{},"pull":"x"}`, api.BadRequest, "#/image #/project #/zzz #/pull"},
		{`{"name":"web","driver":"process","command":["",1]}`, api.BadRequest, "#/command/1"},
		{`{"name":"web","image":"x","project":{},"replicas":-1}`, api.Invalid, "#/project #/replicas"},
		{`{"name":"web","image":"x","project":{}}`, api.NotSupported, "#/project"},
		{`{"name":"web","image":"x","env":{"A":1,"B=":"x"}}`, api.BadRequest, "#/env/A #/env/B="},
		{`{"name":"web","image":"x","ports":"80","labels":{" ":""}}`, api.BadRequest, "#/ports #/labels/%20"},
		{`[]`, api.BadRequest, "#"},
		{`{`, api.BadRequest, ""},
	} {
		_, rec := post(tt.body)
		var p problem
		if err := json.Unmarshal(rec.Body.Bytes(), &p); err != nil {
			t.Fatal(err)
		}
		var at []string
		for _, e := range p.Errors {
			at = append(at, e.Pointer)
		}
		equal(t, "code of "+tt.body, p.Code, string(tt.code))
		equal(t, "faults of "+tt.body, strings.Join(at, " "), tt.at)
	}
}

func TestBadRequests(t *testing.T) {
	const good = `{"name":"api","image":"nginx"}`
	jobs := func(body string) []string { return []string{"POST", "/v1/jobs", body} }
	scale := func(body string) []string { return []string{"POST", "/v1/jobs/web/scale", body} }
	join := func(body string) []string { return []string{"POST", "/v1/cluster/join", body} }
	restore := func(body string) []string { return []string{"POST", "/v1/nodes/n2/aside/restore", body} }
	field := func(text string) []string { return jobs(`{"name":"api","image":"nginx",` + text + `}`) }
	get := func(path string) []string { return []string{"GET", path, ""} }
	tests := []struct {
		what    string
		request []string // method, path, body, then headers
		status  int
		code    api.Code
		say     string // part of "pointer detail; …", of the detail or of the hint
	}{
		{"empty body", jobs(" "), 400, api.BadRequest, "empty"},
		{"no body", jobs(""), 400, api.BadRequest, "empty"},
		{"not JSON", jobs("{\n \"name\": web}"), 400, api.BadRequest, "line 2, column 10"},
		{"cut off", jobs(`{"name":`), 400, api.BadRequest, "not JSON"},
		{"a list", jobs(`[]`), 400, api.BadRequest, "# must be an object, not a list"},
		{"null", jobs(`null`), 400, api.BadRequest, "# must be an object, not null"},
		{"a string", jobs(`"web"`), 400, api.BadRequest, "# must be an object, not a string"},
		{"trailing garbage", jobs(good + "x"), 400, api.BadRequest, "after top-level value"},
		{"two objects", jobs(good + good), 400, api.BadRequest, "after top-level value"},
		{"not UTF-8", jobs("{\"name\":\"\xff\"}"), 400, api.BadRequest, "UTF-8"},
		{"deep", jobs(strings.Repeat("[", 20000)), 400, api.BadRequest, "depth"},
		{"unknown field", field(`"replica":3`), 400, api.UnknownField, "#/replica is not a known field; did you mean replicas?"},
		{"names its version", field(`"replica":3`), 400, api.UnknownField, "orch 0.11.0"},
		{"nested field", field(`"cpus":1`), 400, api.UnknownField, `did you mean "resources": {"cpus": ...}?`},
		{"misspelt nested field", field(`"cpu":1`), 400, api.UnknownField, `did you mean "resources": {"cpus": ...}?`},
		{"short form of a port", field(`"ports":["8080:80"]`), 400, api.BadRequest, `{"published": 8080, "target": 80}`},
		{"short form of restart", field(`"restart":"no"`), 400, api.BadRequest, `{"policy": "no"}`},
		{"number for an object", field(`"resources":1`), 400, api.BadRequest, "cpus, memory"},
		{"other case", field(`"Replicas":3`), 400, api.UnknownField, "did you mean replicas?"},
		{"unknown and far", field(`"zzzzzz":3`), 400, api.UnknownField, "#/zzzzzz is not a known field"},
		{"unknown nested", field(`"resources":{"cpu":1,"mem":1}`), 400, api.UnknownField, "did you mean cpus?"},
		{"unknown in list", field(`"ports":[{"published":1,"traget":2}]`), 400,
			api.UnknownField, "#/ports/0/traget is not a known field; did you mean target?"},
		{"unknown, odd name", field(`"a/b~c d":3`), 400, api.UnknownField, "#/a~1b~0c%20d"},
		{"fraction", field(`"replicas":2.5`), 400, api.BadRequest, "#/replicas must be an integer (digits only), not 2.5"},
		{"string for number", field(`"replicas":"3"`), 400, api.BadRequest,
			"#/replicas must be an integer (digits only), not a string"},
		{"exponent", field(`"replicas":1e12`), 400, api.BadRequest, "not 1e12"},
		{"beyond int", field(`"replicas":1000000000000000000000`), 400, api.BadRequest, "#/replicas must be"},
		{"absurd number", field(`"replicas":1000000000000`), 422, api.Invalid, "#/replicas must be from 0 to 100000"},
		{"negative", field(`"replicas":-1`), 422, api.Invalid, "#/replicas"},
		{"bool for string", field(`"image":true`), 400, api.BadRequest, "#/image must be a string, not a boolean"},
		{"string for bool", field(`"pack":"yes"`), 400, api.BadRequest, "#/pack must be true or false, not a string"},
		{"string for list", field(`"command":"sleep 1"`), 400, api.BadRequest, "#/command must be a list, not a string"},
		{"number in list", field(`"command":["sleep",1]`), 400, api.BadRequest, "#/command/1 must be a string, not 1"},
		{"null in list", field(`"command":["sleep",null]`), 400, api.BadRequest, "#/command/1 must be a string, not null"},
		{"list for map", field(`"env":["A=1"]`), 400, api.BadRequest, "#/env must be an object, not a list"},
		{"number in map", field(`"env":{"A":1}`), 400, api.BadRequest, "#/env/A must be a string, not 1"},
		{"bad cpus", field(`"resources":{"cpus":"many"}`), 400, api.BadRequest, "#/resources/cpus \"many\" is not a number of cpus"},
		{"negative cpus", field(`"resources":{"cpus":-1}`), 400, api.BadRequest, "#/resources/cpus -1 cpus is out of range"},
		{"bad memory", field(`"limits":{"memory":"64 bananas"}`), 400, api.BadRequest, "#/limits/memory"},
		{"memory without a unit", field(`"resources":{"memory":512}`), 422,
			api.Invalid, "#/resources/memory 512B is too little (did you mean 512MiB?)"},
		{"bool as duration", field(`"stop_timeout":true`), 400, api.BadRequest,
			"#/stop_timeout must be a duration such as \"10s\", not a boolean"},
		{"bad duration", field(`"stop_timeout":"soon"`), 400, api.BadRequest, "#/stop_timeout invalid duration \"soon\""},
		{"twice", field(`"name":"web"`), 400, api.BadRequest, "#/name is given twice"},
		{"twice in a map", field(`"env":{"A/B":"1","A/B":"2"}`), 400, api.BadRequest, "#/env/A~1B is given twice"},
		{"twice in a struct", field(`"ports":[{"published":1,"published":2}]`), 400, api.BadRequest, "#/ports/0/published is given twice"},
		{"two wrong", field(`"stop_timeout":"soon","pack":1`), 400, api.BadRequest, "#/pack must be true or false, not 1; #/stop_timeout"},
		{"not in this version", field(`"project":{}`), 422, api.NotSupported, "#/project"},
		{"a number of global tasks", field(`"type":"global","replicas":3`), 422, api.Invalid, "#/replicas"},
		{"no image, bad name", jobs(`{"name":"No Name"}`), 422, api.Invalid, "#/name"},
		{"an image in capitals", jobs(`{"name":"api","image":"Nginx:1.27"}`), 422, api.Invalid,
			`#/image invalid image "Nginx:1.27": repository name (library/Nginx) must be lowercase`},
		{"no name", jobs(`{}`), 422, api.Invalid, "#/name"},
		{"too large a job", field(`"env":{"A":"` + strings.Repeat("x", 300<<10) + `"}`), 413, api.TooLarge, "limit"},
		{"too large a body", jobs(strings.Repeat(" ", 9<<20)), 413, api.TooLarge, "limit of 1048576"},
		{"exists", jobs(`{"name":"web","image":"nginx"}`), 409, api.JobExists, "exists"},
		{"form", append(jobs(good), "Content-Type", "application/x-www-form-urlencoded"), 415, api.WrongMedia, "x-www-form"},
		{"no type", append(jobs(good), "Content-Type", ""), 415, api.WrongMedia, "Content-Type: application/json"},
		{"charset", append(jobs(good), "Content-Type", "application/json; charset=latin1"), 415, api.WrongMedia, "latin1"},
		{"compressed", append(jobs(good), "Content-Encoding", "gzip"), 415, api.WrongMedia, "gzip"},
		{"project", field(`"project":"shop"`), 422, api.NotSupported, "the label orch.project"},
		{"If-Match of a node", []string{"POST", "/v1/nodes/n1/drain", "", "If-Match", `"1"`}, 422, api.NotSupported, "If-Match"},
		{"parameter on a write", []string{"POST", "/v1/jobs?force=true", good}, 400, api.BadQuery, "force"},

		{"scale nothing", scale(`{}`), 422, api.Invalid, "#/replicas is required"},
		{"scale null", scale(`{"replicas":null}`), 422, api.Invalid, "#/replicas is required"},
		{"scale string", scale(`{"replicas":"5"}`), 400, api.BadRequest, "#/replicas"},
		{"scale fraction", scale(`{"replicas":5.0}`), 400, api.BadRequest, "#/replicas"},
		{"scale absurdly", scale(`{"replicas":1000000000000}`), 422, api.Invalid, "#/replicas"},
		{"scale negative", scale(`{"replicas":-5}`), 422, api.Invalid, "#/replicas"},
		{"scale unknown", scale(`{"replica":5}`), 400, api.UnknownField, "did you mean replicas?"},
		{"scale no job", []string{"POST", "/v1/jobs/nope/scale", `{"replicas":5}`}, 404, api.JobNotFound, "nope"},
		{"stop with a body", []string{"POST", "/v1/jobs/web/stop", `{"now":true}`}, 400, api.BadRequest, "takes no body"},
		{"restart with a body", []string{"POST", "/v1/jobs/web/restart", `5`}, 400, api.BadRequest, "takes no body"},

		{"cordon with a body", []string{"POST", "/v1/nodes/n1/cordon", `{"now":true}`}, 400, api.BadRequest, "takes no body"},
		{"labels of a list", []string{"PATCH", "/v1/nodes/n1/labels", `["a"]`}, 400, api.BadRequest, ""},
		{"no labels", []string{"PATCH", "/v1/nodes/n1/labels", `null`}, 400, api.BadRequest, ""},
		{"a label that is no text", []string{"PATCH", "/v1/nodes/n1/labels", `{"a":"b","c/d":5}`}, 400, api.BadRequest, "#/c~1d"},
		{"a label twice", []string{"PATCH", "/v1/nodes/n1/labels", `{"a":"b","a":null}`}, 400, api.BadRequest, "is given twice"},

		{"join with nothing", join(`{}`), 422, api.Invalid, "#/peers must have 1 to 16"},
		{"join no peer", join(`{"token":"x","peers":[]}`), 422, api.Invalid, "#/peers must have 1 to 16"},
		{"join too many", join(`{"token":"x","peers":[` + strings.Repeat(`"a",`, 16) + `"a"]}`), 422, api.Invalid, "#/peers"},
		{"join for ever", join(`{"token":"x","peers":["a"],"timeout":"1h"}`), 422, api.Invalid, "#/timeout must be from 0 to 5m0s"},
		{"join in no time", join(`{"token":"x","peers":["a"],"timeout":"-1s"}`), 422, api.Invalid, "#/timeout"},
		{"join a string", join(`{"token":"x","peers":"a"}`), 400, api.BadRequest, "#/peers must be a list"},
		{"join misspelt", join(`{"tokn":"x","peers":["a"]}`), 400, api.UnknownField, "#/tokn is not a known field; did you mean token?"},
		{"a token in the query", []string{"POST", "/v1/cluster/join?token=x", `{"token":"x","peers":["a"]}`}, 400, api.BadQuery, ""},
		{"a deployer without a project", []string{"POST", "/v1/tokens", `{"name":"ci","role":"deploy"}`}, 422, api.Invalid, "#/projects"},

		{"restore nothing", restore(`{}`), 422, api.Invalid, "#/job a valid job name is required"},
		{"restore a path", restore(`{"job":"../web"}`), 422, api.Invalid, "#/job a valid job name is required"},
		{"restore a file", restore(`{"file":"aside-1.json"}`), 422, api.Invalid, "#/job a valid job name is required"},
		{"restore a list", restore(`{"job":["web"]}`), 400, api.BadRequest, "#/job"},
		{"restore misspelt", restore(`{"job":"web","fil":"a"}`), 400, api.UnknownField, "#/fil is not a known field; did you mean file?"},
		{"restore without a body", restore(""), 400, api.BadRequest, ""},
		{"restore two", restore(`{"job":"web"}{"job":"nightly"`), 400, api.BadRequest, ""},

		{"no such path", get("/v1/pods"), 404, api.NotFound, "/v1/pods"},
		{"trailing slash", get("/v1/jobs/"), 404, api.NotFound, "GET /"},
		{"double slash", []string{"POST", "//v1/jobs", good}, 404, api.NotFound, ""},
		{"dots", get("/v1/nodes/../jobs"), 404, api.NotFound, ""},
		{"other version", get("/v2/jobs"), 404, api.NotFound, ""},
		{"PUT", []string{"PUT", "/v1/jobs", good}, 405, api.WrongMethod, "GET, HEAD, POST"},
		{"DELETE all", []string{"DELETE", "/v1/jobs", ""}, 405, api.WrongMethod, ""},
		{"GET an action", get("/v1/jobs/web/stop"), 405, api.WrongMethod, "POST"},
		{"OPTIONS", []string{"OPTIONS", "/v1/jobs", ""}, 405, api.WrongMethod, ""},
		{"bad type", get("/v1/jobs?type=servise"), 400, api.BadQuery, "did you mean service?"},
		{"bad status", get("/v1/jobs?status=ready"), 400, api.BadQuery, "pending, running"},
		{"bad label", get("/v1/jobs?label=%20"), 400, api.BadQuery, "KEY=VALUE"},
		{"empty label", get("/v1/nodes?label="), 400, api.BadQuery, "KEY=VALUE"},
		{"bad limit", get("/v1/jobs?limit=0"), 400, api.BadQuery, "positive integer"},
		{"worse limit", get("/v1/jobs?limit=1e3"), 400, api.BadQuery, "positive integer"},
		{"bad node status", get("/v1/nodes?status=running"), 400, api.BadQuery, "drained"},
		{"unknown parameter", get("/v1/jobs?x=1"), 400, api.BadQuery, "\"x\""},
		{"misspelt parameter", get("/v1/tasks?jobs=web"), 400, api.BadQuery, "did you mean job?"},
		{"parameter twice", get("/v1/tasks?job=a&job=b"), 400, api.BadQuery, "2 times"},
		{"malformed query", get("/v1/tasks?job=%zz"), 400, api.BadQuery, "%zz"},
		{"bad state", get("/v1/tasks?state=runing"), 400, api.BadQuery, "did you mean running?"},
		{"bad all", get("/v1/tasks?all=yes"), 400, api.BadQuery, "neither true nor false"},
		{"no job, its tasks", get("/v1/jobs/nope/tasks"), 404, api.JobNotFound, "nope"},
		{"no task", get("/v1/tasks/web.9"), 404, api.TaskNotFound, "web.9"},
		{"no task id", get("/v1/tasks/web"), 422, api.Invalid, "JOB.INDEX"},
		{"logs of no task", get("/v1/tasks/web.9/logs"), 404, api.TaskNotFound, "web.9"},
		{"HEAD of them", []string{"HEAD", "/v1/tasks/web.9/logs?follow", ""}, 404, "", ""},
		{"bad tail", get("/v1/tasks/web.0/logs?tail=-1"), 400, api.BadQuery, "tail"},
		{"worse tail", get("/v1/tasks/web.0/logs?tail=some"), 400, api.BadQuery, "tail"},
		{"bad since", get("/v1/tasks/web.0/logs?since=yesterday"), 400, api.BadQuery, "10m"},
		{"negative since", get("/v1/tasks/web.0/logs?since=-5m"), 400, api.BadQuery, "since"},
		{"bad stream", get("/v1/tasks/web.0/logs?stream=stdin"), 400, api.BadQuery, "stdin"},
		{"bad follow", get("/v1/tasks/web.0/logs?follow=maybe"), 400, api.BadQuery, "follow"},
		{"bad until", get("/v1/tasks/web.0/logs?until=tomorrow"), 400, api.BadQuery, "until"},
		{"bad timestamps", get("/v1/tasks/web.0/logs?timestamps=often"), 400, api.BadQuery, "timestamps"},
		{"grep for two lines", get("/v1/tasks/web.0/logs?grep=a%0Ab"), 400, api.BadQuery, "line break"},
		{"grep for bytes", get("/v1/tasks/web.0/logs?grep=%FF"), 400, api.BadQuery, "UTF-8"},
		{"grep for too much", get("/v1/tasks/web.0/logs?grep=" + strings.Repeat("a", api.MaxGrep+1)), 400, api.BadQuery, "the limit is"},
		{"logs as JSON", append(get("/v1/jobs/web/logs"), "Accept", "application/json"), 406, api.NotAcceptable, ""},
		{"logs not as text", append(get("/v1/jobs/web/logs"), "Accept", "text/plain;q=0"), 406, api.NotAcceptable, ""},
		{"logs of a task as a job", get("/v1/jobs/web.0/logs"), 404, api.JobNotFound, "web.0"},
		{"logs of a job as a task", get("/v1/tasks/web/logs"), 422, api.Invalid, "JOB.INDEX"},
		{"logs of nothing", get("/v1/logs"), 400, api.BadQuery, "1 to 100"},
		{"logs of too many", get("/v1/logs?name=" + strings.Repeat("web,", 100) + "web"), 400, api.BadQuery, "1 to 100"},
		{"logs of a project and a job", get("/v1/logs?project=shop&name=web"), 400, api.BadQuery, "cannot be combined"},
		{"no node", get("/v1/nodes/n9"), 404, api.NodeNotFound, "n9"},
		{"live node", []string{"DELETE", "/v1/nodes/n1", ""}, 409, api.NodeAlive, "alive"},
		{"no sheet", get("/v1/tasks/web.1/auction"), 404, api.AuctionExpired, ""},

		{"foreign host", append(get("/v1/jobs"), "Host", "evil.example"), 421, api.WrongHost, "evil.example"},
		{"foreign host, odd path", append(get("/zzz"), "Host", "127.0.0.1.evil.example:7070"), 421, api.WrongHost, ""},
		{"foreign address", append(get("/healthz"), "Host", "10.0.0.1"), 421, api.WrongHost, ""},
		{"foreign origin", append(get("/v1/jobs"), "Origin", "http://evil.example"), 403, api.Forbidden, ""},
		{"other port's origin", append(get("/v1/jobs"), "Host", "localhost:7070", "Origin", "http://localhost:3000"),
			403, api.Forbidden, ""},
		{"null origin", append(get("/v1/jobs"), "Origin", "null"), 403, api.Forbidden, ""},
		{"cross-site write", append(jobs(good), "Sec-Fetch-Site", "cross-site"), 403, api.Forbidden, ""},
		{"same-site write", []string{"POST", "/v1/jobs/web/stop", "", "Sec-Fetch-Site", "same-site"}, 403, api.Forbidden, ""},
	}
	f := newFake()
	f.put(webJob())
	srv := serve(t, f, nil)
	for _, tt := range tests {
		t.Run(tt.what, func(t *testing.T) {
			before := len(f.called())
			req := request(t, tt.request[0], srv.URL+tt.request[1], tt.request[2], tt.request[3:]...)
			res, body := ask(t, req)
			equal(t, "status", res.StatusCode, tt.status)
			node := "n1;id=AAAAaaaa"
			if tt.code == api.WrongHost || tt.code == api.Forbidden { // it may be a web page that asks
				node = ""
			}
			equal(t, "Orch-Node", res.Header.Get("Orch-Node"), node)
			equal(t, "Cache-Control", res.Header.Get("Cache-Control"), "no-store")
			if tt.code == "" { // HEAD
				equal(t, "body", body, "")
				return
			}
			p := readProblem(t, res, body)
			equal(t, "code", p.Code, string(tt.code))
			equal(t, "instance", p.Instance, req.URL.EscapedPath())
			var said []string
			for _, e := range p.Errors {
				said = append(said, e.Pointer+" "+e.Detail)
			}
			if all := strings.Join(said, "; ") + "\n" + p.Detail + "\n" + p.Hint; !strings.Contains(all, tt.say) {
				t.Errorf("the problem does not say %q: %s", tt.say, all)
			}
			for _, c := range f.called()[before:] {
				verb, _, _ := strings.Cut(c, " ")
				if slices.Contains([]string{"submit", "stop", "join", "restore", "createtoken"}, verb) && tt.code != api.JobExists {
					t.Errorf("the service was called: %s", c)
				}
			}
			equal(t, "has Allow", res.Header.Get("Allow") != "", tt.status == 405)
			equal(t, "has Accept", res.Header.Get("Accept") != "", tt.status == 415)
		})
	}
	equal(t, "jobs in the end", len(f.stored), 1)
}
