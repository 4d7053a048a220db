package cluster

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/peer/backup"
)

// printBackup says what a backup of the cluster has, and what it lacks.
func printBackup(report output.Reporter, cluster string, r *backup.Report, encrypted bool) {
	report.Notef("Saved and verified: %s, %s and the key of cluster %s.",
		output.Count(len(r.Jobs), "job"), output.Count(len(r.Secrets), "secret"), cluster)
	if !encrypted {
		report.Notef("Anyone with this file can read the secrets and join the cluster. To encrypt it, use --passphrase-file.")
	}
	var lacks []string
	for _, v := range r.Volumes {
		lacks = append(lacks, describeVolume(v))
	}
	for _, d := range r.Dirs {
		lacks = append(lacks, fmt.Sprintf("directory %s of %s, on %s", d.Name, d.Task, d.Node))
	}
	for _, d := range r.Unnamed {
		lacks = append(lacks, fmt.Sprintf("anonymous volume at %s of %s, on %s", d.Name, d.Task, d.Node))
	}
	for _, image := range r.Images {
		lacks = append(lacks, "image "+image+", not known to be in a registry")
	}
	printSection(report, "Not in the backup:", lacks)
	printLeftOut(report, "was saved, but this version of orch cannot restore it", r)
}

func describeVolume(v backup.Data) string {
	text := fmt.Sprintf("volume %s, on %s", v.Name, v.Node)
	if len(v.Copies) > 0 {
		text += ", with a copy on " + strings.Join(v.Copies, ", ")
	}
	return text
}

// printRestore says what the new cluster has, and what is left to do. Start has the steps that start its agent.
func printRestore(w io.Writer, cluster string, b *backup.Backup, r *backup.Report, start []string) {
	output.ReportTo(w).Notef("Created cluster %s from the backup of %s (%s): %s, all stopped, and %s.", cluster, b.Cluster(),
		output.Timestamp(b.Time), output.Count(len(r.Jobs), "job"), output.Count(len(r.Secrets), "secret"))
	printSection(output.ReportTo(w), "Jobs that were bound to an old node:", output.Texts(r.Bound, func(b backup.Binding) string {
		return b.Job + ": " + b.What
	}))
	printSection(output.ReportTo(w),
		"Jobs that do not wait for their data, since they are global, or use network or anonymous volumes:", r.Unheld)
	printSection(output.ReportTo(w), "Images not known to be in a registry (upload them with orch deploy or orch image push):", r.Images)
	printSection(output.ReportTo(w), "API tokens were not restored. To create them again:", output.Texts(r.Tokens, tokenCommand))
	next := slices.Clone(start)
	if len(r.Volumes) > 0 {
		next = append(next, "To use an existing volume (for locations, see orch status): orch volume create NAME --node NODE")
	}
	next = append(next, "To start a job (to check if it is waiting for data, see orch ps): orch restart JOB")
	for _, name := range r.Receivers {
		next = append(next, "To turn notifications back on: orch notify on "+name)
	}
	for _, ip := range r.Addresses {
		next = append(next, "To enable a floating address again: orch address add "+ip)
	}
	printSection(output.ReportTo(w), "Next:", next)
}

// tokenCommand returns the command that makes an API token with the rights of t.
func tokenCommand(t api.Token) string {
	var line strings.Builder
	fmt.Fprintf(&line, "orch api-token create %s --role %s", t.Name, t.Role)
	for _, project := range t.Projects {
		line.WriteString(" --project " + project)
	}
	for _, allow := range t.Allow {
		line.WriteString(" --allow " + allow)
	}
	for _, name := range t.Domains {
		line.WriteString(" --domain '" + name + "'")
	}
	return line.String()
}

// printLeftOut warns of each record that a restore leaves out. Fate says what that means here.
func printLeftOut(report output.Reporter, fate string, r *backup.Report) {
	for _, line := range r.LeftOut {
		report.Warnf("a record %s: %s", fate, line)
	}
}

// printSection prints a heading and its lines, or nothing if there are none.
func printSection(report output.Reporter, heading string, lines []string) {
	if len(lines) > 0 {
		report.Notef("")
		report.Notef("%s", heading)
	}
	for _, line := range lines {
		report.Notef("  %s", line)
	}
}
