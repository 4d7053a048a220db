package docker_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker"
)

// FuzzLabels reads labels with any content, since anybody can set them.
func FuzzLabels(f *testing.F) {
	l := rig{cluster: "c"}.spec("web").Labels
	l.Ports = []api.Port{{Published: 8080, Target: 80}}
	good, err := docker.WriteLabels(l)
	testkit.Must(f, err)
	f.Add("web",
		good["orch.life"], good["orch.slot"], good["orch.epoch"], good["orch.stop_timeout"], good["orch.resources"], good["orch.ports"])
	f.Add("web", "07", "+1", "18446744073709551615", "-2562047h47m16.854775808s", `{"cpus":"1e6","memory":"1.5k"}`, "null")
	f.Add("../web", "-1", "-1", "-1", "10", "[]", "{}")
	f.Add("", "", "", "", "", "", "")
	f.Fuzz(func(t *testing.T, job, incarnation, slot, epoch, stop, resources, ports string) {
		m := maps.Clone(good)
		maps.Copy(m, map[string]string{
			"orch.job": job, "orch.life": incarnation, "orch.slot": slot, "orch.epoch": epoch, "orch.stop_timeout": stop,
			"orch.resources": resources, "orch.ports": ports,
		})
		l, err := docker.ReadLabels(m)
		if err != nil {
			if !strings.Contains(err.Error(), "label orch.") {
				t.Errorf("the error does not say what is wrong: %v", err)
			}
			return
		}
		if !api.ValidJobName(l.Job) || l.Slot < 0 || l.Incarnation < 0 {
			t.Errorf("%v was read as %+v", m, l)
		}
		m, err = docker.WriteLabels(l)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := docker.ReadLabels(m); err != nil || fmt.Sprint(again) != fmt.Sprint(l) {
			t.Errorf("got %+v, %v, want %+v", again, err, l)
		}
	})
}
