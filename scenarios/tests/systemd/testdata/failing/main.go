// Command failing stands for a release of orch whose agent does not come up. Its other commands are those of /opt/orch.
//
// The file /opt/failure says how it fails: "exit" ends the agent with code 2, "hang" makes it ignore SIGTERM and never answer,
// "panic" has it print a long trace and die by a signal, "crash" kills it a moment after it has become ready,
// and "always" ends every command with code 2.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
)

func main() {
	how, _ := os.ReadFile("/opt/failure") // without it nothing fails
	switch start := slices.Contains(os.Args, "start"); {
	case string(how) == "always", string(how) == "exit" && start:
		fmt.Fprintln(os.Stderr, "failing on purpose")
		os.Exit(2)
	case string(how) == "panic" && start:
		fmt.Fprint(os.Stderr, "panic: on purpose\n", strings.Repeat("goroutine\n", 50))
		panic(syscall.Kill(os.Getpid(), syscall.SIGKILL))
	case string(how) == "crash" && start:
		// During a reload, the old agent is ready too, so the script first waits until this process has replaced it.
		const script = `until [ "$(systemctl show orch -p MainPID --value)" = $PPID ]; do sleep 0.1; done
until [ "$(systemctl is-active orch)" = active ]; do sleep 0.1; done
until /opt/orch nodes --format '{{.Self}} {{.Status}}' | grep -q 'true ready'; do sleep 0.1; done
sleep 0.5; echo crashing on purpose >&2; kill -9 $PPID`
		killer := exec.Command("sh", "-c", script)
		killer.Stderr = os.Stderr
		if err := killer.Start(); err != nil {
			panic(err)
		}
	case string(how) == "hang" && start:
		signals := make(chan os.Signal, 1)
		for signal.Notify(signals, syscall.SIGTERM); ; {
			<-signals
		}
	}
	panic(syscall.Exec("/opt/orch", os.Args, os.Environ()))
}
