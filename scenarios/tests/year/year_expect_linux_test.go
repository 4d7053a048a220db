package year

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// settleLimit is how long a script waits for eventual state. It is enough for a failover.
const settleLimit = 4 * time.Minute

// queries are the commands that only report state.
var queries = []string{"ps", "jobs", "nodes", "services", "status", "explain", "volume ls", "domain ls", "address ls"}

// want ends the year unless the command has exited with that code, and has printed all these texts.
// It rejects a query, whose output may depend on how fast gossip is: the script has to state
// whether that output is due at once or eventually.
func (c *call) want(code int, texts ...string) {
	if slices.Contains(queries, c.name) {
		c.y.t.Fatalf("%s is a query: use wantNow or wantEventually", c.line)
	}
	c.check(code, texts)
}

// wantNow runs a query once. It is for what a finished command promises, and for what must not
// have changed.
func (y *year) wantNow(query string, code int, texts ...string) {
	y.do("%s", query).check(code, texts)
}

// wantEventually repeats a query until it has that exit code and prints all these texts. It is for
// state that follows a fault, a detached command or background work.
func (y *year) wantEventually(query string, code int, texts ...string) {
	var last *call
	y.until(settleLimit, func() bool {
		last = y.do("%s", query)
		return last.matches(code, texts)
	})
	last.check(code, texts)
}

func (c *call) matches(code int, texts []string) bool {
	return c.code == code && len(where(texts, c.says)) == len(texts)
}

func (c *call) check(code int, texts []string) {
	if !c.matches(code, texts) {
		c.y.report(checkScript, "%s: got exit code %d and %q, want %d and %q", c.line, c.code, &c.out, code, texts)
	}
}

// expect ends the year unless ok becomes true within settleLimit.
func (y *year) expect(what string, ok func() bool) {
	if !y.until(settleLimit, ok) {
		y.report(checkScript, "it does not come true that %s", what)
	}
}

// wantOn waits until a job runs on m.
func (y *year) wantOn(job string, m *machine) {
	y.expect(job+" runs on "+m.Name, func() bool { return len(m.running(job)) > 0 })
}

// wantAlert waits for an alert of that kind with these words.
func (y *year) wantAlert(kind api.AlertKind, words string) {
	y.expect(fmt.Sprintf("an alert %s says %q", kind, words), func() bool {
		all, _ := y.alerts()
		return slices.ContainsFunc(all, func(a api.Alert) bool { return a.Kind == kind && strings.Contains(a.Message, words) })
	})
}

// wantNoAlert waits until there is no alert of that kind.
func (y *year) wantNoAlert(kind api.AlertKind) {
	y.expect("the alert "+string(kind)+" ends", func() bool {
		all, ok := y.alerts()
		return ok && !slices.ContainsFunc(all, func(a api.Alert) bool { return a.Kind == kind })
	})
}
