package peer_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
	driver "github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// What one refused request may cost.
const (
	refusalMemory = 50 << 20
	refusalCPU    = 500 * time.Millisecond
)

// The sizes of large values, each just within a limit.
const (
	fullBody  = 1<<20 - 2000
	fullJob   = api.MaxJobSize - 2000
	fullQuery = 60 << 10
)

// BenchmarkRefusal fills each field of each body in openapi.json, each query parameter and each form of the dashboard up to the size
// limit. It reports the highest costs as ratios of what a refusal may cost, and fails above 1.
func BenchmarkRefusal(b *testing.B) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	m := &refusalMeter{b: b, server: serveLoneNode(b)}
	var doc bodyDocument
	testkit.Must(b, json.Unmarshal(m.send("GET", "/openapi.json", "").Body.Bytes(), &doc))
	if w := m.send("PUT", "/v1/jobs/a", `{"driver":"process","command":["x"],"replicas":20}`); w.Code != http.StatusCreated {
		b.Fatalf("cannot create a job: %s", w.Body)
	}

	for b.Loop() {
		doc.visited = map[string]bool{}
		for _, pattern := range slices.Sorted(maps.Keys(doc.Paths)) {
			for method := range doc.Paths[pattern] {
				m.measureRoute(doc, pattern, method)
			}
		}
		m.measureCombinations()
		for key := range strings.FieldsSeq("job task node logs requests volume spec release q project run&project logs&grep events&span") {
			m.measureQuery("GET", "/?"+key+"=")
		}
	}
	b.ReportMetric(float64(m.memory)/refusalMemory, "memory/limit")
	b.ReportMetric(float64(m.cpu)/float64(refusalCPU), "cpu/limit")
	b.ReportMetric(float64(m.count/b.N), "refusals")
}

// serveLoneNode starts a node on loopback with a fake engine, in real time. Any API token is a deploy token for the default project.
func serveLoneNode(b *testing.B) *rest.Server {
	b.Helper()
	dir, err := identity.Open(b.TempDir())
	testkit.Must(b, err)
	secret, local := identity.NewSecret(), netip.MustParseAddr("127.0.0.1")
	p, err := peer.Open(b.Context(), peer.Config{
		Dir: dir, Secret: secret, Name: "n1", Bind: local.String(), Advertise: local, Profile: presence.ProfileFast, Fresh: true,
		Log: testkit.Quiet(), Drivers: []driver.Driver{fake.New(dir.ID, secret.ClusterID())},
		Capacity: api.Resources{CPUs: 4000, Memory: 4 << 30},
	})
	testkit.Must(b, err)
	ended := make(chan error, 1)
	go func() { ended <- p.Run(b.Context()) }()
	b.Cleanup(func() { testkit.Must(b, <-ended) })
	testkit.Must(b, p.AwaitReady(b.Context(), time.Minute))

	tokens := func(string) (api.Token, bool) {
		return api.Token{Name: "ci", Role: api.DeployRole, Projects: []string{api.DefaultProject}}, true
	}
	return rest.NewServer(rest.Config{Service: p, View: p.View, Tokens: tokens, Log: testkit.Quiet()})
}

// A refusalMeter sends requests, and keeps the highest costs of the refused ones.
type refusalMeter struct {
	b      *testing.B
	server *rest.Server
	count  int
	memory int64
	cpu    time.Duration
}

// send uses the deploy token for reads and for new jobs, so that valid jobs are refused too: they are privileged.
func (m *refusalMeter) send(method, target, body string) *httptest.ResponseRecorder {
	ctx, cancel := context.WithTimeout(m.b.Context(), time.Second) // ends streams
	defer cancel()
	r := httptest.NewRequestWithContext(ctx, method, "http://localhost"+target, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", "text/html, */*")
	if method == "GET" || target == "/v1/jobs" {
		r.Header.Set("Authorization", "Bearer "+api.TokenPrefix+"CI")
	}
	w := httptest.NewRecorder()
	m.server.ServeHTTP(w, r)
	return w
}

// measure takes the CPU time of a request, and the peak growth of the heap including its garbage.
func (m *refusalMeter) measure(method, target, body string) {
	runtime.GC()
	heapBefore, cpuBefore := heapSize(), m.cpuTime()
	status := make(chan int, 1)
	go func() { status <- m.send(method, target, body).Code }()
	var memory int64
	for tick := time.Tick(time.Millisecond); len(status) == 0; {
		<-tick
		memory = max(memory, heapSize()-heapBefore)
	}
	cpu := m.cpuTime() - cpuBefore
	if <-status < http.StatusBadRequest && !strings.HasPrefix(target, "/?") { // a page can show an error with any status
		return
	}

	m.count++
	m.memory, m.cpu = max(m.memory, memory), max(m.cpu, cpu)
	if memory > refusalMemory || cpu > refusalCPU {
		m.b.Errorf("%s %.50s %.80s (%d bytes): got %d MiB and %s, want at most %d MiB and %s",
			method, target, body, len(body), memory>>20, cpu, refusalMemory>>20, refusalCPU)
	}
}

func heapSize() int64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

func (m *refusalMeter) cpuTime() time.Duration {
	var usage syscall.Rusage
	testkit.Must(m.b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func (m *refusalMeter) measureQuery(method, prefix string) {
	for _, part := range []string{"A", "a,"} {
		m.measure(method, prefix+strings.Repeat(part, fullQuery/len(part)), "")
	}
}

func (m *refusalMeter) measureRoute(doc bodyDocument, pattern, method string) {
	op := doc.Paths[pattern][method]
	method = strings.ToUpper(method)
	target := strings.NewReplacer("{name}", "none", "{id}", "none.0").Replace(pattern)
	m.measureQuery(method, target+"?")
	if target != pattern {
		m.measure(method, strings.Replace(target, "none", fill("a", fullQuery), 1), "")
	}
	for _, p := range op.Parameters {
		if p.In == "query" {
			m.measureQuery(method, target+"?"+p.Name+"=")
		}
	}

	content, hasBody := op.RequestBody.Content["application/json"]
	if !hasBody {
		return
	}
	doc.largeValues(content.Schema, func(body string) {
		switch {
		case target == "/v1/jobs":
			body = withMembers(body, `"name":"web","image":"x","pull":"never","privileged":true`)
		case strings.HasPrefix(target, "/v1/cluster/"): // an accepted request would contact other hosts, or end the cluster
			body = withMembers(body, `"unknown":0`)
		}
		m.measure(method, target, body)
	})
}

// measureCombinations sends nested lists, and pairs of lists that validation compares with each other.
func (m *refusalMeter) measureCombinations() {
	const half = fullJob / 2
	for _, members := range []string{
		`"status":` + strings.Repeat("[", fullBody),
		`"status":[` + fill(strings.Repeat("[", 9000)+strings.Repeat("]", 9000), fullBody) + `]`,
		`"post_start":[` + fill(`{"command":[`+fill(`""`, 600)+`]}`, fullBody) + `]`,
		`"post_start":[` + fill(`{"env":{`+fill(`"#":""`, 600)+`}}`, fullBody) + `]`,
		`"domains":[` + fill(`{"headers":[`+fill(`"a"`, 600)+`]}`, fullBody) + `]`,
		`"tmpfs":["/a:` + strings.Repeat(",", fullJob) + `"]`,
		`"host_namespaces":[` + fill(`"abc"`, half) + "," + fill(`"ipc"`, half) + `]`,
		`"host_namespaces":[` + fill(`"abcdefg"`, half) + `],"sysctls":{` + fill(`"net.#":""`, half) + `}`,
		`"host_namespaces":[` + fill(`"abcdefg"`, half) + `],"ports":[` + fill(`{"target":1}`, 25_000) + `]`,
		`"scratch":[` + fill(`"/_"`, half) + `],"volumes":[` + fill(`{"source":"/a","target":"/#"}`, 55_000) + `]`,
	} {
		m.measure("POST", "/v1/jobs", `{`+members+`,"name":"-","image":"x"}`)
	}
	for _, task := range []string{`{"task":"a.0"}`, `{"ports":[{}]}`, `{"task":"a.0","ports":[` + fill("{}", 3*api.MaxPorts) + `]}`} {
		m.measure("POST", "/v1/jobs/web/plan", `{"assumed":[`+fill(task, fullBody)+`]}`)
	}
}

func withMembers(object, members string) string {
	return strings.TrimSuffix(object, "}") + "," + members + "}"
}

// fill repeats item with commas up to a size. A # in the item becomes a different word each time.
func fill(item string, size int) string {
	var text strings.Builder
	for i := int64(0); text.Len()+len(item) < size; i++ {
		text.WriteString("," + strings.Replace(item, "#", strconv.FormatInt(i, 36), 1))
	}
	return text.String()[1:]
}

// bodyDocument is the part of openapi.json that describes the input of requests.
type bodyDocument struct {
	Paths map[string]map[string]struct {
		Parameters  []struct{ In, Name string }
		RequestBody struct {
			Content map[string]struct{ Schema bodySchema }
		}
	}
	Components struct{ Schemas map[string]bodySchema }

	visited map[string]bool // the schemas whose fields have been filled
}

type bodySchema struct {
	Ref        string `json:"$ref"`
	AllOf      []bodySchema
	Type       string
	ReadOnly   bool
	Items      *bodySchema
	Properties map[string]bodySchema
}

// largeValues calls each with values for s in which one part is very large.
func (doc bodyDocument) largeValues(s bodySchema, each func(string)) {
	switch {
	case s.ReadOnly:
	case len(s.AllOf) > 0:
		doc.largeValues(s.AllOf[0], each)
	case s.Ref != "":
		named := doc.Components.Schemas[path.Base(s.Ref)]
		if doc.visited[s.Ref] {
			named.Properties = nil
		}
		doc.visited[s.Ref] = true
		doc.largeValues(named, each)
	case s.Type == "array":
		for _, item := range []string{`{}`, `""`, `"#"`, `"\t"`, `1`} {
			each("[" + fill(item, fullBody) + "]")
		}
		each("[" + fill(`"#"`, fullJob) + "]")
		each("[" + fill(`{}`, 6000) + "]")
		doc.largeValues(*s.Items, func(item string) { each("[" + item + "]") })
	case s.Type == "object":
		for _, member := range []string{`"#":""`, `"#":{}`, `"a":""`, `"#` + strings.Repeat("Ü", 10_000) + `":""`} {
			each("{" + fill(member, fullBody) + "}")
		}
		each("{" + fill(`"a#":""`, fullJob) + "}")
		for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
			doc.largeValues(s.Properties[name], func(value string) { each(fmt.Sprintf(`{%q:%s}`, name, value)) })
		}
	case s.Type == "integer" || s.Type == "boolean":
		each(strings.Repeat("9", fullBody))
	default:
		each(`"` + strings.Repeat("<", fullBody) + `"`)
		each(`"` + strings.Repeat("1", fullJob) + `"`)
		each(`"` + fill("1", fullJob) + `"`)
	}
}
