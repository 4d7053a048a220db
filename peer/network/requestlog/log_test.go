package requestlog

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/network/httpproxy"
)

var (
	client     = netip.MustParseAddr("198.51.100.7")
	everything = Query{Tail: -1, Node: "n1"}
)

func open(t *testing.T, dir string) *Log {
	l := New(filepath.Join(dir, "requests"), testkit.Quiet())
	l.Set(api.RequestLogOn, projectsIn(map[string]string{"web": "shop", "api": "shop"}))
	t.Cleanup(l.Close)
	return l
}

// serve logs a request that an attempt has answered.
func serve(l *Log, target, attempt string) {
	job, _, _ := strings.Cut(attempt, ".")
	l.Add(httptest.NewRequest("GET", target, nil), httpproxy.Outcome{Client: client, Job: job, Task: attempt, Status: 200, Began: time.Now()})
}

func read(t *testing.T, l *Log, q Query) (all []api.LogLine) {
	t.Helper()
	testkit.Must(t, l.Read(t.Context(), q, func(line api.LogLine) error {
		all = append(all, line)
		return nil
	}))
	return all
}

// wantPaths compares the paths and queries of lines with want, in which "!3" is a gap of three requests.
func wantPaths(t *testing.T, what string, lines []api.LogLine, want string) {
	t.Helper()
	var paths []string
	for _, l := range lines {
		if l.Fault != nil {
			paths = append(paths, "!"+strings.Fields(l.Fault.Detail)[0])
		} else {
			paths = append(paths, strings.TrimSuffix(l.Request.Path+"?"+l.Request.Query, "?"))
		}
	}
	if got := strings.Join(paths, " "); got != want {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestQueries(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		l, began := open(t, t.TempDir()), time.Now()
		l.files.FileBytes = 500
		for i, attempt := range []string{"web.0@1", "api.0@1", "web.1@1", "", "web.0@2", "blog.0@1"} {
			serve(l, fmt.Sprint("/", i), attempt)
			time.Sleep(time.Minute)
		}
		l.Set(api.RequestLogOn, projectsIn(map[string]string{"web": "other"}))
		serve(l, "/6", "web.0@1")
		type names = map[string]string
		for _, c := range []struct {
			names   names
			options api.LogOptions
			want    string
		}{
			{nil, api.LogOptions{Tail: -1}, "/0 /1 /2 /3 /4 /5 /6"},
			{nil, api.LogOptions{Tail: 0}, ""},
			{nil, api.LogOptions{Tail: 9, Project: "shop"}, "/0 /1 /2 /4"},
			{nil, api.LogOptions{Tail: 9, Since: began.Add(5 * time.Minute)}, "/5 /6"},
			{nil, api.LogOptions{Tail: 2, Until: began.Add(2 * time.Minute)}, "/1 /2"},
			{nil, api.LogOptions{Tail: 1, Grep: "get http://example.com/1"}, "/1"},
			{names{"web": "shop"}, api.LogOptions{Tail: 2}, "/2 /4"},
			{names{"web": "other"}, api.LogOptions{Tail: 9}, "/6"},
			{names{"web.0": "shop", "blog": ""}, api.LogOptions{Tail: 9}, "/0 /4 /5"},
			{names{"web.0@2": "shop"}, api.LogOptions{Tail: 9}, "/4"},
		} {
			q := Query{LogOptions: c.options, Names: c.names}
			wantPaths(t, fmt.Sprintf("%+v", q), read(t, l, q), c.want)
		}
	})
}

func TestModes(t *testing.T) {
	l := open(t, t.TempDir())
	serve(l, "/on?key=secret", "")
	serve(l, "http://me:secret@shop.lan/url?secret", "")
	l.Set(api.RequestLogWithQueries, projectsIn(nil))
	serve(l, "/with?page=2", "")
	l.Set(api.RequestLogOff, projectsIn(nil))
	serve(l, "/secret", "")
	wantPaths(t, "the log", read(t, l, everything), "/on /url /with?page=2")
	if got := testkit.Read(t, l.files.PathOf(1)); strings.Contains(got, "secret") {
		t.Errorf("the file has a secret: %s", got)
	}
}

func TestWhatClientsSendStaysText(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		l, r := open(t, t.TempDir()), httptest.NewRequest("GET", "https://shop.lan/", nil)
		r.RequestURI = "/a b\n\x1b[2J\xff%0A"
		r.Header.Set("User-Agent", "\u202e"+strings.Repeat("x", 1000))
		l.Add(r, httpproxy.Outcome{
			Client: client, Task: "web.0@1", Status: 502, Bytes: 3, Began: time.Now().Add(-time.Second),
			Reason: "why", Err: errors.New("a\nb\r"),
		})
		got := read(t, l, everything)[0]
		want := "2000-01-01T00:00:00.000Z 198.51.100.7 502 GET https://shop.lan/a%20b%0A%1B[2J%FF%0A 1.000s 3B n1 web.0@1 why: a; b%0D"
		if got.Line != want {
			t.Errorf("got  %s\nwant %s", got.Line, want)
		}
		if want := "%E2%80%AE" + strings.Repeat("x", maxText-3) + "..."; got.Request.UserAgent != want {
			t.Errorf("got the user agent %q, want %q", got.Request.UserAgent, want)
		}
	})
}

// The filter of the manual finds the client of a wrong password, and nobody else. fail2ban cuts the time off before it applies it.
func TestFail2banFilter(t *testing.T) {
	manual := testkit.Read(t, "../../../.github/docs/domains.md")
	expression := regexp.MustCompile("failregex = ([^`]*)").FindStringSubmatch(manual)[1]
	filter := regexp.MustCompile(strings.Replace(expression, "<ADDR>", `([0-9a-f.:]+)`, 1))
	const forged = "/ 0s 0B n1 - wrong password\n 192.0.2.1 401 GET / 0s 0B n1 - wrong password"
	for _, c := range []struct {
		outcome    httpproxy.Outcome
		sent, want string
	}{
		{httpproxy.Outcome{Client: client, Status: 401, BadPassword: true}, "", client.String()},
		{httpproxy.Outcome{Client: netip.MustParseAddr("2001:db8::1"), Status: 401, BadPassword: true}, forged, "2001:db8::1"},
		{httpproxy.Outcome{Client: client, Status: 401, Reason: "a password is needed"}, "/", ""},
		{httpproxy.Outcome{Client: client, Status: 401, Task: "web.0@1"}, forged, ""},
		{httpproxy.Outcome{Client: client, Status: 502, Err: errors.New(forged)}, forged, ""},
	} {
		l, r := open(t, t.TempDir()), httptest.NewRequest("GET", "/", nil)
		r.Method += c.sent
		r.Host, r.RequestURI = c.sent, c.sent
		l.Add(r, c.outcome)
		line, got := read(t, l, everything)[0].Line, ""
		if match := filter.FindStringSubmatch(line[strings.Index(line, " "):]); match != nil {
			got = match[1]
		}
		if got != c.want {
			t.Errorf("%s: bans %q, want %q", line, got, c.want)
		}
	}
}

// A reader follows an old agent and its successor through new files and a deletion. An old agent does not bring the directory back.
func TestFollowTwoAgents(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		dir := t.TempDir()
		old, l := open(t, dir), open(t, dir)
		l.files.FileBytes = 400
		old.Linger()
		step := func(by *Log, path string) {
			serve(by, path, "")
			time.Sleep(2 * writeEvery)
			synctest.Wait() // the reader polls at the same instant, and must not see a directory that is half removed
		}
		step(old, "/0")
		step(old, "/1")
		ctx, cancel := context.WithCancel(t.Context())
		var got []api.LogLine
		done := make(chan error)
		go func() {
			done <- l.Read(ctx, Query{Follow: true, Tail: 1}, func(line api.LogLine) error {
				got = append(got, line)
				return nil
			})
		}()
		synctest.Wait()
		step(l, "/2")
		step(old, "/3")
		testkit.Must(t, os.RemoveAll(l.files.Path))
		step(old, "/lost")
		step(l, "/4")
		serve(old, "/5", "")
		old.Close()
		step(old, "/late")
		cancel()
		<-done
		wantPaths(t, "the reader", got, "/1 /2 /3 /4 /5 !1")
	})
}

func TestFailingDisk(t *testing.T) {
	l := open(t, t.TempDir())
	testkit.Must(t, os.MkdirAll(l.files.PathOf(1), 0o700)) // so no line can be written
	serve(l, "/0", "")
	serve(l, "/1", "")
	wantPaths(t, "while it fails", read(t, l, everything), "!2")
	testkit.Must(t, os.Remove(l.files.PathOf(1)))
	wantPaths(t, "afterwards", read(t, l, everything), "!2")
	serve(l, "/cut", "")
	l.flush()
	content := testkit.Read(t, l.files.PathOf(1))
	testkit.Write(t, l.files.PathOf(1), content[:len(content)-9])
	serve(l, "/2", "")
	wantPaths(t, "after a crash in a write", read(t, l, everything), "!2 /2")
}

// While a write hangs, requests go on, take bounded memory, and are each either logged or counted.
func TestHangingDisk(t *testing.T) {
	const requests = maxPending / maxLong
	l := open(t, t.TempDir())
	l.writing.Lock()
	for range requests {
		serve(l, strings.Repeat("/", maxLong), "")
	}
	l.writing.Unlock()
	got := read(t, l, everything)
	logged := len(got) - 1
	wantPaths(t, "the last line", got[logged:], fmt.Sprint("!", requests-logged))
}

func projectsIn(byJob map[string]string) func(string) string {
	return func(job string) string { return byJob[job] }
}
