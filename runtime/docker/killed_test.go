package docker_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// TestWhyKilled has an engine with a container that ran for a minute and then got SIGKILL.
func TestWhyKilled(t *testing.T) {
	const (
		limit    = 16 << 20
		plain    = "killed by signal 9"
		oom      = "out of memory"
		probably = "killed by signal 9, probably for exceeding its memory limit of 16MiB"
	)
	exit := time.Date(2026, 11, 22, 21, 1, 0, 0, time.UTC)
	event := func(action string, signal int, sinceExit time.Duration) string {
		at := exit.Add(sinceExit).UnixNano()
		return fmt.Sprintf(`{"Action":%q,"Actor":{"Attributes":{"signal":"%d"}},"timeNano":%d}`, action, signal, at)
	}
	died := event("die", 0, time.Millisecond)
	childOOM := event("oom", 0, -25*time.Second)

	for name, c := range map[string]struct {
		limit  int
		flag   bool // OOMKilled
		events string
		want   string
	}{
		"flag and event":                   {limit, true, event("oom", 0, 0) + died, oom},
		"event after the exit":             {limit, false, died + event("oom", 0, time.Second), oom},
		"flag, and the events are lost":    {limit, true, "", oom},
		"the host ran out of memory":       {0, true, event("oom", 0, 0) + died, oom},
		"neither flag nor event":           {limit, false, died, probably},
		"SIGTERM through Docker":           {limit, false, event("kill", 15, -time.Second) + died, probably},
		"docker kill of the previous run":  {limit, false, event("kill", 9, -time.Minute-time.Millisecond) + died, probably},
		"docker kill":                      {limit, false, event("kill", 9, 0) + died, plain},
		"docker kill after a child's OOM":  {limit, true, childOOM + event("kill", 9, 0) + died, plain},
		"kill -9 after a child's OOM":      {0, true, childOOM + died, plain},
		"no flag, and the events are lost": {limit, false, "", plain},
		"no limit":                         {0, false, event("oom", 0, 0) + died, plain},
	} {
		t.Run(name, func(t *testing.T) {
			state := fmt.Sprintf(`{"Status":"exited","ExitCode":137,"OOMKilled":%t,"StartedAt":%q,"FinishedAt":%q}`,
				c.flag, exit.Add(-time.Minute).Format(time.RFC3339), exit.Format(time.RFC3339))
			f := newFake(t)
			f.handle("GET /containers/json", http.StatusOK, "["+listed(fakeID, node, "exited")+"]")
			f.handle("GET /containers/"+fakeID+"/json", http.StatusOK,
				fmt.Sprintf(`{"Id":%q,"HostConfig":{"Memory":%d},"State":%s,"Config":{}}`, fakeID, c.limit, state))
			f.mux.HandleFunc("GET /events", func(w http.ResponseWriter, r *http.Request) {
				query := r.URL.Query()
				if !strings.Contains(query.Get("filters"), fakeID) || query.Get("since") == "" || query.Get("until") == "" {
					t.Errorf("got the query %q, want one for the past events of the container", r.URL.RawQuery)
				}
				fmt.Fprint(w, c.events)
			})

			got, _ := drivertest.Find(t, f.driver(t), fakeID)
			if got.Reason != c.want || got.OOM != (c.want == oom) {
				t.Errorf("got %q with OOM %t, want %q", got.Reason, got.OOM, c.want)
			}
		})
	}
}
