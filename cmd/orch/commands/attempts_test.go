package commands_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// printsSoon waits until the output of a command contains the text, whatever its exit code.
func (o *operator) printsSoon(line, want string) {
	o.T.Helper()
	o.Within(2*time.Minute, "orch "+line+" prints "+want, func() string {
		got := runOn(o.T, o.node.Agent.ServeAPI(), line).Out
		if strings.Contains(strings.Join(strings.Fields(got), " "), want) {
			return ""
		}
		time.Sleep(time.Second)
		return "got " + got
	})
}

func TestMaxAttempts(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: true, RunFor: time.Second, ExitCode: s.Labels.Slot}
		})

		// The wait outlasts three failed nodes, at which it would give up without a limit.
		began := o.Now()
		o.orch("run --type batch --name parts -n 2 --restart on-failure:1 --max-attempts 7 v1", exit.Failed,
			"no attempts left (7 failed)", "will not be retried")
		o.orch("wait --for complete parts", exit.Failed)
		o.orch("inspect parts.1 --format {{.ReasonCode}}", exit.Done).WantOut(t, "max_attempts\n")
		o.printsSoon("status", "parts.1 has no attempts left")
		o.printsSoon("explain parts", "no attempts left (7 failed)")
		o.Pass(time.Minute)
		o.WantStarts(began, 1+7, "a task that succeeds and one that fails")

		for _, step := range []struct {
			line   string
			starts int
		}{
			{"update parts --max-attempts 8", 1},
			{"update parts --max-attempts 2", 0},
			{"restart parts", 2},
		} {
			began = o.Now()
			o.orch(step.line, exit.Failed, "no attempts left")
			o.WantStarts(began, step.starts, step.line)
		}

		began = o.Now()
		o.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
		o.orch("update parts --max-attempts 0", exit.Done)
		o.WantStarts(began, 1, "the failed task without a limit")
	})
}

func TestMaxAttemptsOfFailedStarts(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		began := o.Now()
		o.orch("run --type batch --name hangs --max-attempts 3 --time-limit 5s v1", exit.Failed, "time limit of 5s")
		o.WantStarts(began, 1, "a task that has passed its time limit")

		o.Script(fake.Behaviour{StartErr: errors.New("no such program")})
		o.orch("run --type batch --name typo --max-attempts 2 v1", exit.Failed, "no attempts left (2 failed)", "no such program")
	})
}

func TestMaxAttemptsCountsOnlyFailures(t *testing.T) {
	peertest.Short(t)
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("run -d --type batch --name work --max-attempts 1 --priority -1 v1", exit.Done)
		o.runs("work", "v1")

		lost := o.OwnerOf("work.0")
		o.node = o.Rest(lost)[0]
		o.Crash(lost)
		o.runs("work", "v1")

		o.orch("node drain "+o.OwnerOf("work.0").Name, exit.Done)
		o.runs("work", "v1")

		o.orch("run --name urgent --reserve-cpu "+o.OwnerOf("work.0").Capacity.CPUs.String()+" v1", exit.Done)
		o.runs("work", "")
		o.orch("rm urgent", exit.Done)
		o.runs("work", "v1")
	})
}

func TestMaxAttemptsOutlastsTheAgent(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.Script(fake.Behaviour{Ends: true, RunFor: 5 * time.Second, ExitCode: 1})
		owner := o.Nodes[1]
		began := o.Now()
		o.orch("run -d --type batch --name work --max-attempts 3 --constraint node.hostname=="+owner.Name+" v1", exit.Done)
		o.Within(time.Minute, "the second attempt", o.StartsReach(began, 2))
		o.Pass(5500 * time.Millisecond) // into the delay before the third
		o.Restart(owner)
		o.orch("wait --for complete --timeout 2m work", exit.Failed)
		o.WantStarts(began, 3, "a task whose agent has restarted")
	})
}

func TestMaxAttemptsOfEachRun(t *testing.T) {
	file := clitest.Save(t, `
jobs:
  report: {image: bad, x-orch-max-attempts: 2, volumes: ["data:/data"], triggers: {schedule: [{cron: "* * * * *"}]}}
volumes: {data: {}}
`)
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("deploy -p shop "+file, exit.Done)
		o.Within(2*time.Minute, "the first run fails", o.node.JobState("shop-report", api.JobFailed))
		o.Pass(10 * time.Second)

		began := o.Now()
		o.Pass(2 * time.Minute)
		o.WantStarts(began, 2*2, "two runs")

		began = o.Now()
		o.orch("update -d shop-report --max-attempts 3", exit.Done)
		o.Pass(time.Minute)
		o.WantStarts(began, 3, "only the next run has the higher limit")
		o.printsSoon("status", "failed, and has no attempts left")
	})
}

func TestMaxAttemptsInADeploy(t *testing.T) {
	deploy := func(limit string) string {
		file := "services: {fill: {image: bad, deploy: {mode: replicated-job}, x-orch-max-attempts: " + limit + "}}"
		return "deploy --take-over -p shop " + clitest.Save(t, file)
	}
	asOperator(t, func(t *testing.T, o *operator) {
		began := o.Now()
		o.orch(deploy("2"), exit.Failed, "no attempts left (2 failed)")
		o.orch(deploy("2"), exit.Failed, "no attempts left (2 failed)")
		o.WantStarts(began, 4, "a deploy and its repetition")
		o.orch(deploy("3"), exit.Failed, "no attempts left (3 failed)")
	})
}

func TestDefaultAttempts(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		began := o.Now()
		o.orch("run --type batch --name work bad", exit.Failed, "no attempts left (3 failed)")
		o.orch("inspect work.0 --format {{.Attempt}}/{{.Restarts}}", exit.Done).WantOut(t, "work.0@3/2\n")
		o.Pass(time.Minute)
		o.WantStarts(began, 3, "a batch task")

		began = o.Now()
		o.orch("update work --restart on-failure:4", exit.Failed, "no attempts left (5 failed)")
		o.WantStarts(began, 2, "the same task with four restarts")

		began = o.Now()
		o.orch("run --schedule @yearly --name mails bad", exit.Done)
		o.orch("restart mails", exit.Failed)
		o.printsSoon("status", "the run of job mails")
		o.Pass(time.Minute)
		o.WantStarts(began, 1, "a scheduled run")

		began = o.Now()
		o.orch("run -d --type batch --name patient --max-attempts 0 bad", exit.Done)
		o.Within(2*time.Minute, "a task without a limit is retried", o.StartsReach(began, 5))
	})
}

func TestFailingStartsEndOnlyBatchTasks(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.Script(fake.Behaviour{StartErr: errors.New("no such program")})
		o.orch("run --type batch --name typo v1", exit.Failed, "will be retried")
		o.orch("run -d --type batch --name huge --reserve-cpu 1000 v1", exit.Done)
		o.orch("run -d --name web --restart on-failure:1 v1", exit.Done)
		wantOver := func(want map[string]string) {
			t.Helper()
			for task, over := range want {
				o.orch("inspect --format {{.Over}} "+task, exit.Done).WantOut(t, over+"\n")
			}
		}

		o.Pass(9 * time.Minute)
		wantOver(map[string]string{"typo.0": "false"})
		o.Pass(7 * time.Minute)
		wantOver(map[string]string{"typo.0": "true", "huge.0": "false", "web.0": "false"})
		o.printsSoon("ps typo", "could not be started for ten minutes")

		o.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
		o.orch("restart typo", exit.Done)
	})
}

func TestScheduledRunStartsOnce(t *testing.T) {
	const lost = "the run of job mails"
	for name, disturb := range map[string]func(o *operator, owner *peertest.Node){
		"crash": func(o *operator, owner *peertest.Node) {
			o.Crash(owner)
			o.printsSoon("status", lost)
			o.orch("wait --for complete mails", exit.Failed)
		},
		"reboot": func(o *operator, owner *peertest.Node) {
			o.Crash(owner)
			owner.Start()
			o.printsSoon("status", lost)
			o.orch("wait --for complete mails", exit.Failed)
		},
		"cut off, and still running": func(o *operator, owner *peertest.Node) {
			o.Split(o.Rest(owner), []*peertest.Node{owner})
			o.printsSoon("status", lost)
			o.Heal()
			o.printsSoon("ps mails", "running")
			o.orch("wait --for complete mails", exit.Done)
		},
		"cut off, and complete": func(o *operator, owner *peertest.Node) {
			o.Split(o.Rest(owner), []*peertest.Node{owner})
			o.Pass(4 * time.Minute)
			o.Heal()
			o.printsSoon("inspect mails.0 --format {{.State}}", "complete")
		},
		"drain": func(o *operator, owner *peertest.Node) {
			o.orch("node drain -d "+owner.Name, exit.Done)
			o.orch("wait --for complete mails", exit.Done)
		},
	} {
		t.Run(name, func(t *testing.T) {
			asOperator(t, func(t *testing.T, o *operator) {
				began := o.Now()
				disturb(o, o.beginRun(""))
				o.Pass(time.Minute)
				o.WantStarts(began, 1, "the run")
			})
		})
	}
}

func TestLostRunWithMoreAttemptsIsReplaced(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.Crash(o.beginRun("--max-attempts 2"))
		o.orch("wait --for complete mails", exit.Done)
	})
}

// beginRun starts a scheduled run that takes three minutes, and returns its node. The operator then uses another node.
func (o *operator) beginRun(flags string) *peertest.Node {
	o.Script(fake.Behaviour{Ends: true, RunFor: 3 * time.Minute})
	o.orch("run --schedule @yearly --name mails "+flags+" v1", exit.Done)
	o.orch("restart -d mails", exit.Done)
	o.runs("mails", "v1")
	o.Pass(5 * time.Second)

	owner := o.OwnerOf("mails.0")
	o.node = o.Rest(owner)[0]
	return owner
}

func TestMaxRestartsOfAService(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.Script(fake.Behaviour{Ends: true, RunFor: 30 * time.Second, ExitCode: 1})
		began := o.Now()
		o.orch("run -d --name web --restart on-failure:3 v1", exit.Done)
		o.Within(2*time.Minute, "the second restart", o.StartsReach(began, 3))
		o.Pass(5 * time.Second)

		lost := o.OwnerOf("web.0")
		o.node = o.Rest(lost)[0]
		o.Crash(lost)
		o.printsSoon("ps web", "no attempts left (4 failed)")
		o.Pass(5 * time.Minute)
		o.WantStarts(began, 4+1, "four failures and a lost node")

		o.Script(fake.Behaviour{Ends: true, RunFor: 11 * time.Minute, ExitCode: 1})
		began = o.Now()
		o.orch("update -d web --restart on-failure:1 -e A=1", exit.Done)
		o.Pass(23 * time.Minute)
		o.WantStarts(began, 3, "a task that runs for ten minutes each time")
	})
}

func TestFailedStartUsesNoRestart(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.Script(fake.Behaviour{Ends: true, RunFor: 30 * time.Second, ExitCode: 1})
		o.orch("run --name web --restart on-failure:1 v1", exit.Done)

		o.Script(fake.Behaviour{StartErr: errors.New("no space left on device")})
		o.Pass(time.Minute)
		o.orch("inspect --format {{.Over}} web.0", exit.Done).WantOut(t, "false\n")

		o.Script(fake.Behaviour{})
		o.Pass(5 * time.Minute)
		o.runs("web", "v1")
	})
}

func TestUpdateWithMaxRestartsRollsBack(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		for _, order := range []string{"start-first", "stop-first"} {
			o.orch("run --restart on-failure:1 --name "+order+" --update-order "+order+" v1", exit.Done)
			o.orch("update --image bad "+order, exit.Failed, "Rolled back")
			o.runs(order, "v1")
		}
	})
}
