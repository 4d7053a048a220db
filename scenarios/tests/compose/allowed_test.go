package compose

import (
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestManualShowsTheAllowedDifferences(t *testing.T) {
	_, section, _ := strings.Cut(testkit.Read(t, "../../../.github/docs/from-compose.md"), "## What happens to data\n")
	section, _, _ = strings.Cut(section, "\n#")

	var got, want []string
	for _, item := range strings.Split(section, "\n- ")[1:] {
		got = append(got, strings.Join(strings.Fields(item), " "))
	}
	for _, a := range allowances {
		want = append(want, a.text)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the manual lists\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// TestAllowancesAreNarrow plays short stories without engines. In each, db writes a line in the first step, and one side lacks it in
// the last.
func TestAllowancesAreNarrow(t *testing.T) {
	const own, cached, config = "/w/own/log:db-1@1 own\n", "/w/cache/log:db-1@1 cached\n", "/w/app.conf:db-1@1\n"
	oldVolume, newVolume := strings.Repeat("a", 64), strings.Repeat("b", 64)

	// An event is a step, with the container and anonymous volume that Docker has afterwards. Without a container, db is down.
	type event struct {
		kind              stepKind
		container, volume string
		refused           bool
	}
	same := func(kind stepKind) event { return event{kind: kind, container: "old", volume: oldVolume} }
	recreated := event{kind: upChanged, container: "new", volume: oldVolume}
	upAgain := event{kind: up, container: "new", volume: newVolume}

	for name, test := range map[string]struct {
		events             []event
		inDocker, withOrch string
		wantAllowed        bool
	}{
		"a move loses a file outside volumes":    {events: []event{same(move)}, inDocker: own, wantAllowed: true},
		"a refused move loses it":                {events: []event{{move, "old", oldVolume, true}}, inDocker: own},
		"a restart loses it":                     {events: []event{same(restart)}, inDocker: own},
		"--force-recreate keeps it":              {events: []event{{kind: recreate, container: "new", volume: oldVolume}}, withOrch: own},
		"-V keeps an anonymous volume":           {events: []event{{kind: renewVolumes, container: "new", volume: newVolume}}, withOrch: cached},
		"a drain loses an anonymous volume":      {events: []event{same(drain)}, inDocker: cached},
		"an update loses an anonymous volume":    {events: []event{recreated}, inDocker: cached},
		"a copy takes no write":                  {events: []event{same(up)}, inDocker: config, wantAllowed: true},
		"down keeps an anonymous volume":         {events: []event{{kind: down}, upAgain}, withOrch: cached, wantAllowed: true},
		"down and down -v keep it":               {events: []event{{kind: down}, {kind: downVolumes}, upAgain}, withOrch: cached},
		"a line appears in a volume of the user": {events: []event{same(run)}, withOrch: "/w/cache/log:db-run@2\n"},
	} {
		t.Run(name, func(t *testing.T) {
			db := taskID{"db", 1}
			p := project{name: "shop", services: []service{{name: "db", mounts: []mount{{kind: configFile, source: "./db.conf"}}}}}
			h := newHistory(p)

			play := func(e event, inDocker, withOrch string) []string {
				c := comparison{history: h, step: step{kind: e.kind, project: p, coversAll: true}}
				c.docker = observation{seen: facts{}, volumes: []string{oldVolume, newVolume}}
				if e.container != "" {
					mounts := []container.MountPoint{{Name: e.volume, Destination: cachePath}, {Destination: "/w/app.conf"}}
					summary := container.Summary{ID: e.container, State: container.StateRunning, Mounts: mounts}
					c.docker.instances = []instance{{Summary: summary, task: db}}
				}
				c.orch = observation{seen: facts{}, instances: c.docker.instances}
				if e.refused {
					c.orch.result.code = 4
				}

				c.docker.seen.add(db, inDocker)
				c.docker.seen.add(host, "./db.conf:db-1@1\n")
				c.orch.seen.add(db, withOrch)
				c.orch.seen.add(host, "./db.conf:db-1@1\n")
				return c.problems()
			}

			play(same(up), own+cached+config, own+cached+config)
			last := len(test.events) - 1
			for _, e := range test.events[:last] {
				play(e, "", "")
			}
			problems := play(test.events[last], test.inDocker, test.withOrch)
			if got := len(problems) == 0; got != test.wantAllowed {
				t.Errorf("got the problems %q, want allowed = %t", problems, test.wantAllowed)
			}
		})
	}
}
