package compose

import (
	"io/fs"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A copy would freeze the files that other programs of the host keep changing: certificates, logs, or the data of another project. So
// a path outside the project's directory is mounted, and so is an empty directory, which somebody is yet to fill. Such a mount is called
// live. [part.isLive] has the exceptions.

// labelLiveMounts lists the container paths of a job's read-only live mounts, separated by colons. See [WithLiveMounts].
const labelLiveMounts = "orch.live-mounts"

// placeholders are the files that keep an empty directory in a git repository.
var placeholders = []string{".gitignore", ".gitkeep", ".keep"}

// A Site says from where a project is deployed.
type Site struct {
	IsRemote bool   // this machine is not the connected node
	Checkout string // the root of the git checkout that contains the project, without symbolic links; "" if there is none
}

// MayBeLive reports whether the original of c may have to be mounted, depending on the [Site].
func (c Copy) MayBeLive() bool { return c.isOutside || c.IsEmpty }

// WhyLive returns the message that the original of c is mounted, with the reason.
func (c Copy) WhyLive() string {
	if c.IsEmpty {
		return c.Name + " is mounted instead of copied, because it is empty"
	}
	return c.Name + " is mounted instead of copied, because it is outside the project's directory, and not tracked in its git repository"
}

// HintCopy says how to get a copy in place of a live mount.
const HintCopy = "to have files copied, put them in the project's directory or git repository, or declare them under configs or secrets"

// isLive reports whether the original of c has to be mounted, because the host may change it.
func (p part) isLive(c Copy) bool {
	site := p.deployed.Site
	switch {
	case site == nil || !c.MayBeLive():
		return false
	case site.IsRemote && !p.hasNodeDir() && p.isRelative(c.source):
		return false // no node has such a path
	}
	return c.IsEmpty || !isTracked(site.Checkout, c.source)
}

// isRelative reports whether the files name a path from the directory of the project, or of an included file.
func (m *maker) isRelative(source string) bool {
	return inOneOf(source, m.WorkingDir) || !slices.Contains([]spelling{fromVariable, fromRoot, fromHome}, m.spellings[source])
}

// withoutLinks returns where the symbolic links in a path lead, or the path itself if they cannot be followed.
func withoutLinks(name string) string {
	if resolved, err := filepath.EvalSymlinks(name); err == nil {
		return resolved
	}
	return name
}

// isOutside reports whether source leads out of the project's directory.
func (p *Project) isOutside(source string) bool {
	return !inOneOf(withoutLinks(source), withoutLinks(p.WorkingDir))
}

// isEmpty reports whether a directory has no files at any depth, other than placeholders and the sockets and pipes that no copy has.
func isEmpty(dir string) bool {
	return allFiles(withoutLinks(dir), func(name string, kind fs.FileMode) bool {
		return slices.Contains(placeholders, filepath.Base(name)) || kind&(fs.ModeSocket|fs.ModeNamedPipe) != 0
	})
}

// isTracked reports whether the git checkout, which may be "", is known to track all files at or below source.
func isTracked(checkout, source string) bool {
	source = withoutLinks(source)
	if checkout == "" || !inOneOf(source, checkout) {
		return false
	}

	// With --git-dir, git does not mind if the checkout belongs to another user, so it must not run that user's file monitor.
	out, err := exec.Command("git", "-C", checkout, "--git-dir=.git", "--work-tree=.", "-c", "core.fsmonitor=false", "--literal-pathspecs",
		"ls-files", "-z", "--recurse-submodules", "--", source).Output()
	if err != nil {
		return false
	}

	tracked := map[string]bool{}
	for name := range strings.SplitSeq(string(out), "\x00") {
		tracked[filepath.Join(checkout, name)] = true
	}
	return allFiles(source, func(name string, _ fs.FileMode) bool { return tracked[name] })
}

// allFiles reports whether each file at or below root is known to match. It leaves out git's own files.
func allFiles(root string, matches func(name string, kind fs.FileMode) bool) bool {
	all := true
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.Name() == ".git" && d.IsDir():
			return filepath.SkipDir
		case d.Name() == ".git", d.IsDir(), matches(name, d.Type()):
			return nil
		}
		all = false
		return filepath.SkipAll
	})
	return all && err == nil
}

// noteLive records that the service mounts the original of c. A mount that the deployed job has keeps its entry in the label, or its lack
// of one, so that an unchanged project changes no job.
func (p part) noteLive(c Copy, isNew bool) {
	if isNew {
		p.made.NewLive = append(p.made.NewLive, c)
	}

	needsLabel := p.made.StepOf == "" // a rollback runs no step
	if needsLabel && (c.ReadOnly && isNew || hasLiveMountAt(p.storedJob(), c.target)) {
		labelLiveMount(p.job, c.target)
	}
}

func hasLiveMountAt(job api.Job, target string) bool {
	return slices.Contains(strings.Split(job.Labels[labelLiveMounts], ":"), target)
}

// labelLiveMount adds a path to the job's [labelLiveMounts], if it fits.
func labelLiveMount(job *api.Job, target string) {
	value := strings.TrimPrefix(job.Labels[labelLiveMounts]+":"+target, ":")
	if _, _, err := api.ParseLabel(labelLiveMounts + "=" + value); err == nil {
		job.Labels[labelLiveMounts] = value
	}
}

// checkLivePin refuses the live mount of c if it takes away the service's ability to move or fail over with its data.
func (p part) checkLivePin(c Copy, isStored bool) {
	owner := p.owner()
	hasCopies := owner.Job.Copies > 0 || !owner.NamesCopies && p.storedJob().Copies > 0
	canMove := owner.Here() == "" && p.made.Here() == "" && (hasCopies || p.Extensions[copiesKey] != nil)
	if canMove && (!isStored || p.beginsToMove()) {
		p.refuse(c.at, "%s. The mount would pin the service to one node, so its data could not move or fail over; %s",
			c.WhyLive(), HintCopy)
	}
}

// WithLiveMounts returns an old version of a job with the live mounts of the current one in place of its copies. Those copies are the
// host's files as they were at some deploy, and a rollback must not bring back old data.
func WithLiveMounts(current, old api.Job) api.Job {
	old = old.Spec()
	for _, mount := range current.Volumes {
		if !mount.OfNode() || !hasLiveMountAt(current, mount.Target) {
			continue
		}

		isImage := func(v api.Volume) bool { return v.OfImage() && v.Target == mount.Target }
		isConfig := func(f api.SecretFile) bool {
			isOwnMount := slices.ContainsFunc(current.Secrets, func(other api.SecretFile) bool { return other.Path == f.Path })
			return inOneOf(f.Path, mount.Target) && !isOwnMount
		}
		if !slices.ContainsFunc(old.Volumes, isImage) && !slices.ContainsFunc(old.Secrets, isConfig) {
			continue
		}

		old.Volumes = replaceAll(old.Volumes, isImage, []api.Volume{mount})
		old.Secrets = replaceAll(old.Secrets, isConfig, nil)
		old.Labels = maps.Clone(old.Labels)
		labelLiveMount(&old, mount.Target)
	}
	return old
}
