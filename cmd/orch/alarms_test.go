package main

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestAlarmsThatWaitForAPerson(t *testing.T) {
	for code, status := range map[string]string{api.AlarmClone: "ready (has a clone)", api.AlarmTableLost: "ready (table lost)"} {
		alarm := api.Alarm{Code: code, Detail: strings.Repeat("what is wrong, ", 10) + "and the steps"}
		f := checkedFake()
		f.alarms, f.nodes[1].Alarms = []api.Alarm{{Code: "clock_off", Detail: "another one"}, alarm}, []api.Alarm{alarm}
		for _, line := range []string{"nodes", "ps", "jobs", "volume ls"} {
			waited(t, f, line).wantErr(t, "warning: "+alarm.Detail+"\n")
			waited(t, f, line+" -o json").wantErr(t, "")
		}
		if got := orch(f, "nodes").out; !strings.Contains(got, status) {
			t.Errorf("got\n%swant %q", got, status)
		}
		if got := inTime(t, f, setup{args: []string{"check"}, terminal: true}).want(t,
			exit.Failed).out; !strings.Contains(got, alarm.Detail) {
			t.Errorf("got\n%swant all of %q", got, alarm.Detail)
		}
	}
}
