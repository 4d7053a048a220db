package compose_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestSchedulingKeys(t *testing.T) {
	const batch = "deploy: {mode: replicated-job}, "
	for keys, want := range map[string]string{
		`x-orch-autoscale: "max=8, cpu=500m"`:                      "max=8,cpu=0.5//0 []",
		`x-orch-autoscale: {max: "${MAX:-8}", cpu: 0.5}`:           "max=8,cpu=0.5//0 []",
		`x-orch-autoscale: [max=8, cpu=1]`:                         "max=8,cpu=1//0 []",
		`x-orch-autoscale: false, x-orch-apart: "${GROUP:-}"`:      "off//0 []",
		batch + `x-orch-max-attempts: "${N:-3}", x-orch-apart: db`: "off/db/3 []",

		// A step inherits neither setting.
		`x-orch-autoscale: "max=8,cpu=1", x-orch-apart: db, pre_start: [{command: x}]`: "max=8,cpu=1/db/0 off//0 []",

		`x-orch-autoscale: {max: 8}`:                        "both max and cpu",
		`x-orch-autoscale: {max: 8, cpu: 1, memory: 1g}`:    "unknown setting",
		`x-orch-autoscale: "max=2,cpu=1", scale: 3`:         "below the minimum",
		`x-orch-apart: [db, standby]`:                       "the name of one group",
		`x-orch-max-attempts: 3`:                            "replicated-job",
		batch + `x-orch-max-attempts: 2.5`:                  "not a number",
		`pre_start: [{command: x, x-orch-max-attempts: 3}]`: "at most once",

		`x-orch-autoscale: "max=8,cpu=1"}, side: {image: v1, network_mode: "service:web"`: "side shares the network",
	} {
		plan := planOf(t, "services: {standby: {image: v1, profiles: [later], x-orch-apart: db}, web: {image: v1, "+keys+"}}")
		got := ""
		for _, s := range plan.Services {
			got += fmt.Sprintf("%s/%s/%d ", s.Job.Autoscale, s.Job.Apart, s.Job.MaxAttempts)
		}
		got += fmt.Sprint(plan.Findings)
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want it to contain %q", keys, got, want)
		}
	}
}

func TestKeysWithoutEffect(t *testing.T) {
	for _, tt := range []struct{ db, standby, want string }{
		{"", "x-orch-apart: db", `group "db", so nothing is kept apart: also set x-orch-apart: db on service db]`},
		{"x-orch-apart: pg", "x-orch-apart: gp", "also set x-orch-apart: gp on each service to keep apart from standby"},
		{"x-orch-apart: 1", `x-orch-apart: "1"`, "[]"},
		{"x-orch-apart: db, profiles: [later]", "x-orch-apart: db", "[]"},
		{"", "x-orch: {apart: db}", "services.standby.x-orch: ignored: write each setting as a separate key"},
		{"", "labels: {x-orch-apart: db}", "services.standby.labels.x-orch-apart: has no effect here"},
		{"", "labels: [x-orch-apart=db]", "services.standby.labels.x-orch-apart: has no effect here"},
		{"", "environment: {x-orch-apart: db}", "services.standby.environment.x-orch-apart: has no effect here"},
		{"", "deploy: {labels: {x-orch-apart: db}}", "services.standby.deploy.labels.x-orch-apart: has no effect here"},
	} {
		plan := planOf(t, fmt.Sprintf("x-orch: {a: b}\nservices: {db: {image: v1, %s}, standby: {image: v1, %s}}", tt.db, tt.standby))
		if got := fmt.Sprint(plan.Warnings()); !strings.Contains(got, tt.want) || len(plan.Refused()) > 0 {
			t.Errorf("%s and %s: got %v, want the warning %q", tt.db, tt.standby, plan.Findings, tt.want)
		}
	}
}
