package monitor_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestAlarmsThatWaitForAPerson(t *testing.T) {
	for code, status := range map[string]string{api.AlarmClone: "ready (has a clone)", api.AlarmTableLost: "ready (table lost)"} {
		alarm := api.Alarm{Code: code, Detail: strings.Repeat("what is wrong, ", 10) + "and the steps"}
		f := clitest.CheckedFake()
		f.Alarms, f.NodeList[1].Alarms = []api.Alarm{{Code: "clock_off", Detail: "another one"}, alarm}, []api.Alarm{alarm}
		for _, line := range []string{"nodes", "ps", "jobs", "volume ls"} {
			clitest.Waited(t, f, line).WantErr(t, "warning: "+alarm.Detail+"\n")
			clitest.Waited(t, f, line+" -o json").WantErr(t, "")
		}
		if got := clitest.Orch(f, "nodes").Out; !strings.Contains(got, status) {
			t.Errorf("got\n%swant %q", got, status)
		}
		if got := clitest.InTime(t, f, clitest.Setup{Args: []string{"check"}, Terminal: true}).Want(t,
			exit.Failed).Out; !strings.Contains(got, alarm.Detail) {
			t.Errorf("got\n%swant all of %q", got, alarm.Detail)
		}
	}
}
