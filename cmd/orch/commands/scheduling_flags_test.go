package commands_test

import (
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestSchedulingFlagsAreRefused(t *testing.T) {
	const scaled = "--autoscale max=4,cpu=0.5 "
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("run -d --name web "+scaled+"v1", exit.Done)
		o.orch("run -d --name db --apart db -v data:/data v1", exit.Done)
		for flags, want := range map[string]string{
			"--autoscale max=4":                          "both max and cpu",
			"--autoscale max=0,cpu=0":                    "max must be",
			"--autoscale max=4,cpu=50%":                  "cores per task",
			"--autoscale min=2,max=4,cpu=1":              "replicas is the minimum",
			"--autoscale max=4,max=5":                    "set twice",
			"--autoscale 8":                              "unknown setting",
			scaled + "-n 5":                              "below the minimum",
			scaled + "--cpus 0.5":                        "below the CPU limit",
			scaled + "--type batch":                      "batch job",
			scaled + "--type global":                     "global job",
			scaled + "-v files:/files":                   "local data",
			scaled + "--network container:db":            "sidecar",
			"--network container:web":                    "which is autoscaled",
			"--apart a,b":                                "not a group name",
			"--apart db --type global":                   "global job",
			"--apart db --network container:db":          "set the group on that job",
			"--apart db -v data:/data:ro":                "both mount volume data",
			"--max-attempts 2":                           "only a batch job",
			"--max-attempts -2 --type batch":             "must be from 1",
			"--max-attempts 2 --type batch --restart no": "only one attempt",
		} {
			o.orch("run -d --name refused "+flags+" v1", exit.Usage, want)
		}
		o.orch("jobs -q", exit.Done).WantOut(t, "db\nweb\n")
	})
}

func TestSchedulingFlagsReplaceNoTasks(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("run --name web --autoscale max=4,cpu=0.5 --apart front v1", exit.Done)
		began := o.Now()
		for _, step := range [][2]string{
			{"update web --autoscale max=10", "max=10,cpu=0.5/front"},
			{"update web --autoscale cpu=250m --apart=", "max=10,cpu=0.25/"},
			{"update web --autoscale off --apart back", "off/back"},
			{"rollback web 1", "max=4,cpu=0.5/front"},
		} {
			o.orch(step[0], exit.Done)
			o.orch("inspect web --format {{.Autoscale}}/{{.Apart}}", exit.Done).WantOut(t, step[1]+"\n")
		}
		o.WantStarts(began, 0, "changes of the bounds and the group")

		o.orch("run -d --name once --like web send", exit.Done)
		o.orch("inspect once --format {{.Autoscale}}/{{.Apart}}", exit.Done).WantOut(t, "off/\n")
	})
}

func TestRollbackOfAProjectKeepsItsBoundsValid(t *testing.T) {
	deploy := func(service string) string {
		return "deploy --take-over -p shop " + clitest.Save(t, "services: {web: {"+service+"}}")
	}
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch(deploy("image: v1, x-orch-autoscale: {max: 2, cpu: 0.5}"), exit.Done)
		o.orch(deploy("image: v2"), exit.Done, "Turning off autoscaling")
		o.orch("scale shop-web=3", exit.Done)
		o.orch("rollback -p shop 1", exit.Done, "is max=3,cpu=0.5 instead of max=2,cpu=0.5")
	})
}
