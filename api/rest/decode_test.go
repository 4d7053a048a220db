package rest_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// record has a new server for f answer a request, without a connection.
func record(f *fake, method, path, body string) *httptest.ResponseRecorder {
	rec := httptest.NewRecorder()
	req := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	newServer(f).ServeHTTP(rec, req)
	return rec
}

// post sends body to POST /v1/jobs of a new server.
func post(body string) (*fake, *httptest.ResponseRecorder) {
	f := newFake()
	return f, record(f, "POST", "/v1/jobs", body)
}

// TestReadOnlyFieldsAreIgnored checks that exactly those fields are ignored that Job.Spec leaves
// out.
func TestReadOnlyFieldsAreIgnored(t *testing.T) {
	var full api.Job
	fillAll(t, readSource(t, ".."), reflect.ValueOf(&full).Elem())
	spec := full.Spec()
	// By their addresses: Go moves a copy of more than 1 KiB to the heap, which may not point to the slices on the stack.
	before, after := reflect.ValueOf(&full).Elem(), reflect.ValueOf(&spec).Elem()
	skipped := 0
	for _, field := range reflect.VisibleFields(before.Type()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if field.Anonymous {
			continue
		}
		if before.FieldByIndex(field.Index).IsZero() {
			t.Fatalf("this test does not set %s", name)
		}
		readOnly := after.FieldByIndex(field.Index).IsZero()
		_, rec := post(`{"name":"web","image":"x","` + name + `":[[]]}`) // no field has this type
		equal(t, name+" may be anything", rec.Code == 201, readOnly)
		if readOnly {
			skipped++
		}
	}
	equal(t, "read-only fields", skipped, 12)
}

func TestAnyValidJobArrivesAsItWasSent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		odd := rapid.StringOfN(rapid.RuneFrom([]rune("aZ0 <&>\"\\\u2028ü😀\t/~")), 0, 8, -1)
		word := rapid.StringMatching(`[A-NP-Za-z][A-Za-z0-9_.]{0,8}[A-Za-z0-9]`)
		job := api.NewJob()
		job.Name = rapid.StringMatching(`[a-z0-9]([a-z0-9_-]{0,8}[a-z0-9])?`).Draw(t, "name")
		job.Image = "nginx"
		job.Type = rapid.SampledFrom([]api.JobType{api.ServiceJob, api.BatchJob}).Draw(t, "type")
		job.Command = rapid.SliceOfN(odd, 0, 4).Draw(t, "command")
		job.Env = rapid.MapOfN(word, odd, 0, 4).Draw(t, "env")
		job.Labels = rapid.MapOfN(word, word, 0, 4).Draw(t, "labels")
		job.Replicas = rapid.IntRange(0, api.MaxReplicas).Draw(t, "replicas")
		job.Resources.CPUs = api.CPUs(rapid.Int64Range(0, 1e9).Draw(t, "cpus"))
		job.Resources.Memory = api.Bytes(rapid.Int64Range(6<<20, 1<<50).Draw(t, "memory"))
		job.Limits = rapid.SampledFrom([]api.Resources{{}, job.Resources}).Draw(t, "limits")
		job.StopTimeout = api.Duration(rapid.Int64Range(0, int64(time.Hour)).Draw(t, "stop"))
		job.Pack = rapid.Bool().Draw(t, "pack")
		job.HostNamespaces = rapid.SampledFrom([][]string{{}, {"pid"}, {"ipc", "network"}}).Draw(t, "namespaces")
		job.Volumes = rapid.SampledFrom([][]api.Volume{{}, {{Type: "bind", Source: "/ü", Target: "/t", ReadOnly: true}}}).Draw(t, "volumes")
		job.Devices = rapid.SampledFrom([][]api.Device{{}, {{Source: "/d", Target: "/e", Permissions: "r"}}}).Draw(t, "devices")
		for i := range rapid.IntRange(0, 3).Draw(t, "ports") {
			job.Ports = append(job.Ports, api.Port{Target: 8000 + i, Published: 8000 + i, Protocol: "udp", Mode: "host"})
		}
		body := text(job)
		f, rec := post(body)
		if rec.Code != 201 {
			t.Fatalf("got %d %s for %s", rec.Code, rec.Body, body)
		}
		if got := f.stored[job.Name].Spec(); !reflect.DeepEqual(got, job) {
			t.Fatalf("got  %+v\nwant %+v", got, job)
		}
	})
}

func TestFaultsAreBounded(t *testing.T) {
	_, rec := post(`{"name":"web","image":"x","command":[` + strings.Repeat("1,", 1000) + `1],"` +
		strings.Repeat("k", 10_000) + `":0,"limits":{"cpus":"` + strings.Repeat("9", 10_000) + `"}}`)
	equal(t, "status", rec.Code, 400)
	if rec.Body.Len() > 20_000 {
		t.Errorf("the answer has %d bytes", rec.Body.Len())
	}
	var p problem
	if err := json.Unmarshal(rec.Body.Bytes(), &p); err != nil {
		t.Fatal(err)
	}
	equal(t, "faults", len(p.Errors), 50)
}

func FuzzSubmit(f *testing.F) {
	for _, body := range []string{`{"name":"web","image":"nginx"}`,
		`{"name":"w","driver":"process","command":["a"],"env":{"A":"1"},"ports":[{"published":1}]}`,
		`{"resources":{"cpus":"0.5","memory":"64MiB"},"stop_timeout":"10s","id":5}`, `null`, `[`, `{"a":{"b":[null]}}`, `{"name":null}`} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		node, rec := post(body)
		switch rec.Code {
		case 201:
			for _, job := range node.stored {
				if err := job.Validate(); err != nil {
					t.Errorf("stored a job that is not valid: %v", err)
				}
			}
		case 400, 413, 422:
			var p problem
			if err := json.Unmarshal(rec.Body.Bytes(), &p); err != nil || p.Code == "" || len(node.stored) > 0 {
				t.Errorf("a refusal that is none: %v %s", err, rec.Body)
			}
		default:
			t.Errorf("got %d %s", rec.Code, rec.Body)
		}
	})
}

// A value that cannot be read is not repeated in the error.
func TestSecretsAreNotInErrors(t *testing.T) {
	srv := serve(t, newFake(), nil)
	for _, body := range []string{`{"value":"hunter2!"}`, `{"value":123456}`, `{"value":hunter2}`, `{"hunter2":"x"`} {
		res, answer := ask(t, request(t, "PUT", srv.URL+"/v1/secrets/x", body))
		if res.StatusCode != http.StatusBadRequest || strings.Contains(answer, "hunter2") || strings.Contains(answer, "1234") {
			t.Errorf("%s: %s, %s; want 400 without the value", body, res.Status, answer)
		}
	}
}

// listOf returns a JSON list with n times the item.
func listOf(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }

func TestLongListsAreRefusedBriefly(t *testing.T) {
	for _, test := range []struct {
		field                 string
		items, status, faults int
	}{
		{"domains", 340_000, 413, 1},
		{"post_start", 340_000, 413, 1},
		{"domains", 10_000, 413, 1},
		{"domains", api.MaxDomains + 1, 422, 50},
	} {
		_, rec := post(`{"name":"web","image":"x","` + test.field + `":` + listOf("{}", test.items) + `}`)
		var p problem
		testkit.Must(t, json.Unmarshal(rec.Body.Bytes(), &p))
		equal(t, "status", rec.Code, test.status)
		if len(p.Errors) != test.faults || p.Errors[0].Pointer != "#/"+test.field {
			t.Errorf("%d %s: got %.300s, want %d errors, the first for the list", test.items, test.field, rec.Body, test.faults)
		}
	}
}

// The decoder takes the longest lists that validation allows.
func TestLongValidListsAreDecoded(t *testing.T) {
	for _, body := range []string{
		`{"job":{"domains":` + listOf(`{"name":"a.lan"}`, api.MaxDomains) + `}}`,
		`{"job":{"cap_drop":` + listOf(`"ALL"`, 174_000) + `}}`,
		`{"job":{"command":` + listOf(`""`, 349_000) + `}}`,
		`{"assumed":` + listOf(`{"task":"a.0"}`, 69_900) + `}`,
		`{"assumed":` + listOf(`{"task":"a.0","ports":`+listOf("{}", api.MaxPorts)+`}`, 1300) + `}`,
	} {
		var step struct {
			Job     api.Job           `json:"job"`
			Assumed []api.AssumedTask `json:"assumed"`
		}
		if err := rest.Decode([]byte(body), &step); err != nil {
			t.Errorf("%.60s: got %v, want no error", body, err)
		}
	}
}

func TestPunctuationAndSpacesAreDecoded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		word := rapid.StringOf(rapid.RuneFrom([]rune("a \\\"[]{},:\n\u0085\u00a0😀")))
		want := rapid.MapOf(word, rapid.SliceOf(rapid.MapOf(word, word))).Draw(t, "value")
		body, _ := json.MarshalIndent(want, "\r ", "\t") // cannot fail
		var got map[string][]map[string]string
		if err := rest.Decode([]byte(" "+string(body)+"\n"), &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %q, %v; want %q", got, err, want)
		}
	})
}
