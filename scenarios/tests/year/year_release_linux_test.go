package year

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// A release is what the files of a project have asked for.
type release struct {
	Services          map[string]composeService
	dir, file, config string
}

// A composeService has the keys of a service that the checks need.
type composeService struct {
	Image, Command             string
	Configs, Volumes, Profiles []string
	DependsOn                  []string `yaml:"depends_on"`
	VolumesFrom                []string `yaml:"volumes_from"`
}

// lender returns the service whose mounts s has too, or "".
func (s composeService) lender() string { return strings.TrimSuffix(first(s.VolumesFrom), ":ro") }

func (s composeService) runsOnce() bool { return endsByItself(strings.Fields(s.Command)) }

// releaseIn reads a Compose file and the config beside it. The result has no services if the file is missing or not valid.
func releaseIn(path string) (r release) {
	file, err := os.ReadFile(path)
	if err != nil || yaml.Unmarshal(file, &r) != nil {
		return release{}
	}
	config, _ := os.ReadFile(filepath.Join(filepath.Dir(path), "conf")) // not every project has one
	r.dir = filepath.Dir(path)
	r.file = string(file)
	r.config = string(config)
	return r
}

// configOf returns what a container has in the file of the step "config".
func configOf(spec runtime.Spec) string {
	return string(first(where(spec.Secrets, func(f runtime.SecretFile) bool { return f.Path == "/conf" })).Value)
}

// listedReleases returns the releases of the project that the node of c lists, the newest first.
func (y *year) listedReleases(c *call) []api.ProjectRelease {
	if c.on.Agent == nil {
		return nil
	}
	all, _ := c.on.Agent.ProjectReleases(y.t.Context(), "shop", api.ReleaseQuery{}) // a node that does not answer lists none
	return all
}

func (c *call) rollsBackProject() bool { return c.name == "rollback" && c.has("-p") }

// noteTarget notes which release c is to bring back, if it is the rollback of a project. Without a number, that is the last good one
// before the newest. If the newest is a rollback itself, noteRelease finds out.
func (y *year) noteTarget(c *call) {
	if !c.rollsBackProject() {
		return
	}

	all := y.listedReleases(c)
	if number, err := strconv.Atoi(c.args[1]); err == nil {
		c.ships = y.releases[number]
	} else if len(all) > 0 && all[0].BackTo == 0 {
		c.ships = y.releases[first(where(all[1:], func(r api.ProjectRelease) bool { return r.State.Good() })).Number]
	}
}

// noteRelease notes which release a deploy has made, or to which one a rollback has gone.
func (y *year) noteRelease(c *call) {
	if c.verb == "rm" || !y.calmSince(c.began) { // numbers may be used again
		clear(y.releases)
		return
	}
	if c.code != 0 || c.refused || c.contested() || c.verb != "deploy" && !c.rollsBackProject() {
		return
	}

	switch newest := first(y.listedReleases(c)); {
	case newest.Time.Before(c.began):
	case c.verb == "deploy" && newest.State == api.ReleaseCurrent:
		y.releases[newest.Number] = c.ships
	case c.rollsBackProject():
		if c.ships.Services == nil {
			c.ships = y.releases[newest.BackTo]
		}
		y.releases[newest.Number] = c.withKeptImages(y.releases[newest.BackTo], y.viewOf(c.on))
	}
}

// withKeptImages returns the release that the rollback c to target has made: a service with data has kept its image in it.
func (c *call) withKeptImages(target release, v view) release {
	target.Services = maps.Clone(target.Services)
	for name, service := range target.Services {
		if now := v.job("shop-" + name); now.Name != "" && c.mayKeep(name, now) {
			service.Image = now.Image
			target.Services[name] = service
		}
	}
	return target
}

// wronglyRolledBack says which image the rollback of a project must not have changed, or "".
func (y *year) wronglyRolledBack(c *call, v view) string {
	for _, was := range where(c.jobsIn(c.before), serves) {
		now := v.job(was.Name)
		if now.Image == was.Image || y.neverReplaced(c, now, was.Image) {
			continue
		}

		writes := slices.ContainsFunc(was.Volumes, func(m api.Volume) bool { return !m.ReadOnly && y.isData(m) })
		if (writes || volumeOfImage(was.Image) != "") && "shop-"+c.value("--with-image") != was.Name {
			return fmt.Sprintf("%s has data, and has gone from %s back to %s", was.Name, was.Image, now.Image)
		}
		for _, other := range where(c.jobsIn(v), serves) {
			shared := c.ships.Services[strings.TrimPrefix(other.Name, "shop-")].Image == now.Image
			if shared && other.Image == was.Image {
				return fmt.Sprintf("%s has gone back to %s, and %s keeps their shared %s", now.Name, now.Image, other.Name, other.Image)
			}
		}
	}
	return ""
}

// neverReplaced reports whether a task had started in the job's present image before c, and none in the newer image since. The newer
// image has then not written to the job's data.
func (y *year) neverReplaced(c *call, j api.Job, newerImage string) bool {
	own := where(y.containers, func(o *container) bool { return o.spec.Labels.Job == j.Name })
	return slices.ContainsFunc(own, func(old *container) bool {
		isSuccessor := func(o *container) bool { return o.spec.Image == newerImage && o.began.After(old.began) }
		return old.spec.Image == j.Image && old.began.Before(c.began) && !slices.ContainsFunc(own, isSuccessor)
	})
}

// mayKeep reports whether c, the rollback of a project, may leave the job of a service as it is: the service has storage and would get
// another image, or it has been rolled back automatically.
func (c *call) mayKeep(name string, now api.Job) bool {
	was, want := c.before.job(now.Name), c.ships.Services[name]
	stores := hasStorage(was) || volumeOfImage(want.Image) != "" || slices.ContainsFunc(want.Volumes, func(mount string) bool {
		return !strings.HasSuffix(mount, ":ro")
	})
	keepsImage := stores && was.Image != want.Image && c.value("--with-image") != name
	return was.Image == now.Image && (keepsImage || was.RolledBack != nil && was.ETag == now.ETag)
}

// notReleased says which task lacks the image or the files that a deploy or the rollback of a project has asked for, or "".
func (y *year) notReleased(c *call, v view) string {
	if !y.calmSince(c.began) {
		return ""
	}
	if c.rollsBackProject() {
		if why := y.wronglyRolledBack(c, v); why != "" {
			return why
		}
	}

	for name, want := range c.ships.Services {
		if want.runsOnce() {
			continue
		}
		j := v.job(first(c.jobsIn(v)).Project() + "-" + name)
		if j.Name == "" {
			return "there is no service " + name
		}
		if c.rollsBackProject() && c.mayKeep(name, j) {
			continue
		}
		all := where(y.containers, func(o *container) bool { return o.spec.Labels.Job == j.Name && !o.on.gone && o.runs() })
		all = where(all, func(o *container) bool { return !stopsSlowly(o, all, c.began) })
		configured := slices.Contains(want.Configs, "conf") || slices.Contains(want.Volumes, "./conf:/conf:ro")
		released := where(all, func(o *container) bool {
			return o.spec.Image == want.Image && (!configured || configOf(o.spec) == c.ships.config)
		})
		due := max(len(all), j.Replicas)
		if hasCanaries(j) {
			due = j.Update.Canary
		}
		betweenNodes := len(all) == 0 && y.mayBeDrained(c, j, func(o *container) bool { return o.isOf(j) })
		if len(released) < due && !betweenNodes {
			return fmt.Sprintf("%d of %d tasks of %s have %s and the config %q", len(released), due, j.Name, want.Image, c.ships.config)
		}
	}
	return ""
}

// stopsSlowly reports whether a running container has a successor among all, and an engine that was slow since a time. An update does not
// wait for the exit of a replaced instance.
func stopsSlowly(old *container, all []*container, since time.Time) bool {
	isSuccessor := func(o *container) bool {
		return o.spec.Labels.Slot == old.spec.Labels.Slot && o.spec.Labels.Epoch > old.spec.Labels.Epoch
	}
	return lastedUntil(old.on.slow, since) && slices.ContainsFunc(all, isSuccessor)
}
