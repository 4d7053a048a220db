package main

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"syscall"
)

// Real nodes spend much of their time waiting. Tests in virtual time need only the CPU, and cannot tell when they do not get it.
// Their groups therefore run beside the others, on the CPU time that those leave.

// inBackground calls run with a report of its own. The returned function waits for it, and adds its output and results to r.
func inBackground(r *report, run func(*report)) (wait func()) {
	var out bytes.Buffer
	own := newReport(&out, r.strict)
	done := make(chan struct{})
	go func() {
		defer close(done)
		run(own)
	}()

	return func() {
		<-done
		fmt.Fprint(r.out, &out)
		r.times = append(r.times, own.times...)
		r.passed += own.passed
		r.failures = append(r.failures, own.failures...)
		for reason, names := range own.skips {
			r.skips[reason] = append(r.skips[reason], names...)
		}
	}
}

// goCommand returns a go command that leads its own process group. In the background, it has the lowest priority.
func goCommand(ctx context.Context, background bool, args []string) *exec.Cmd {
	if !background {
		cmd := exec.CommandContext(ctx, "go", args...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		return cmd
	}

	// Linux can share the CPU among sessions first, and agents have their own. So the session needs a low priority too.
	const script = `{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 19 go "$@"`
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", script, "sh"}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd
}
