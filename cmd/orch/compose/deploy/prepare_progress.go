package deploy

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
)

// A BuildProgress says how a build shows its progress on stderr. The values are those of docker compose --progress, and the zero value
// is the same as ProgressAuto.
type BuildProgress string

// The ways to show progress.
const (
	ProgressAuto  BuildProgress = "auto"
	ProgressPlain BuildProgress = "plain"
	ProgressJSON  BuildProgress = "json"
	ProgressQuiet BuildProgress = "quiet" // show the output only if the build fails
)

// chooseProgress returns how a build shows its progress, given the option and the value of BUILDKIT_PROGRESS. The result is ProgressAuto
// only for a terminal, because buildx fails if it is told to redraw anything else.
func chooseProgress(option BuildProgress, variable string, isTerminal bool) BuildProgress {
	if option == "" || option == ProgressAuto {
		option = BuildProgress(variable)
	}

	switch {
	case option == ProgressQuiet || option == "none":
		return ProgressQuiet
	case option == ProgressJSON || option == "rawjson":
		return ProgressJSON
	case option == ProgressPlain || !isTerminal:
		return ProgressPlain
	}
	return ProgressAuto
}

func (b *builder) progress() BuildProgress {
	env := b.engine.env
	return chooseProgress(b.opts.Build.Progress, env.Getenv("BUILDKIT_PROGRESS"), env.IsTerminal(env.Stderr))
}

// notef reports a step of the builds, unless they are quiet.
func (b *builder) notef(format string, args ...any) {
	if b.progress() != ProgressQuiet {
		b.report.Notef(format, args...)
	}
}

// build runs a docker build command. All of its output goes to stderr, including the progress that the legacy builder writes to stdout.
// The mode is passed as a variable, because the legacy builder rejects --progress.
func (e engine) build(ctx context.Context, progress BuildProgress, env []string, stdin io.Reader, args ...string) error {
	stderr := e.env.RawStderr()
	var kept tailBuffer
	mode, out := string(progress), stderr
	switch progress {
	case ProgressQuiet:
		mode, out = "plain", &kept // in its own quiet mode, docker drops the output of a failed step
	case ProgressJSON:
		mode, out = "rawjson", io.MultiWriter(stderr, &kept)
	case ProgressAuto, ProgressPlain:
	}

	err := e.runWith(ctx, append(env, "BUILDKIT_PROGRESS="+mode), stdin, out, out, args...)
	if err == nil || ctx.Err() != nil {
		return err
	}

	unseen := kept.data
	if progress == ProgressJSON {
		unseen = decodeLogs(kept.data)
	}
	_, _ = stderr.Write(unseen)
	return err
}

// decodeLogs returns what the steps of a build have printed, which BuildKit's JSON progress contains only in Base64.
func decodeLogs(progress []byte) (output []byte) {
	for line := range bytes.Lines(progress) {
		var status struct{ Logs []struct{ Data []byte } }
		_ = json.Unmarshal(line, &status) // the other lines are readable as they are
		for _, log := range status.Logs {
			output = append(output, log.Data...)
		}
	}
	return output
}

// keptOutput is the least number of bytes that a tailBuffer keeps.
const keptOutput = 1 << 20

// A tailBuffer keeps the end of what is written to it.
type tailBuffer struct{ data []byte }

func (t *tailBuffer) Write(p []byte) (int, error) {
	t.data = append(t.data, p...)
	if len(t.data) > 2*keptOutput {
		t.data = bytes.Clone(t.data[len(t.data)-keptOutput:])
	}
	return len(p), nil
}
