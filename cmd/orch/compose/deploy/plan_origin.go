package deploy

import (
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/peer/core/warnings"
)

// checkOrigin prevents a deploy from overwriting an unrelated project with the same name, unless --take-over is set.
// Projects are told apart by their origin: the git remote, or else the host and directory. It also labels each job with that
// origin.
func (pf *projectFiles) checkOrigin() error {
	var jobsToCheck []api.Job // with --take-over, the stored jobs are ignored
	if !pf.opts.TakeOver {
		jobsToCheck = pf.plan.storedJobs()
	}
	origin, err := originFor(pf.project, jobsToCheck)
	if err != nil {
		return err
	}

	if len(OtherOrigins(pf.project, []string{origin})) > 0 {
		pf.report.Notef("Project %s was first deployed from %s, not from this directory", pf.project.Name, origin)
	}

	for i := range pf.plan.Services {
		pf.plan.Services[i].Job.Labels[api.LabelOrigin] = origin
	}
	return nil
}

// OtherOrigins returns the distinct origins among known that are not that of the project's files. Without a project, it compares them with
// the working directory.
func OtherOrigins(p *compose.Project, known []string) []string {
	own := []string{""}
	if p != nil {
		nodeDir, _ := p.NodeDir() // an invalid value matches no origin
		own = append(own, originOf(p.WorkingDir), nodeDir.String())
	} else if dir, err := os.Getwd(); err == nil {
		own = append(own, originOf(dir))
	}

	distinct := slices.Compact(slices.Sorted(slices.Values(known)))
	return slices.DeleteFunc(distinct, func(origin string) bool { return slices.Contains(own, origin) })
}

// CheckOrigin fails if the jobs stored under the project's name may belong to an unrelated project whose directory has the same name.
func CheckOrigin(p *compose.Project, jobs []api.Job) error {
	_, err := originFor(p, jobs)
	return err
}

// originFor returns the origin label for the project's jobs, given the jobs already stored under the project's name. It fails if the stored
// jobs come from a different origin and nothing indicates that they belong to the same project.
func originFor(project *compose.Project, jobs []api.Job) (string, error) {
	origin := originOf(project.WorkingDir)
	other := warnings.OtherOrigin(origin, jobs)
	if other == "" {
		return origin, nil
	}

	// An explicit project name or a matching directory shows that this is the same project.
	inSameDirectory := func(job api.Job) bool { return hasSameDirectory(project, job) }
	if project.Named || slices.ContainsFunc(jobs, inSameDirectory) {
		return other, nil // keep the label, so that deploying from several places changes no job
	}

	return "", api.Errorf(api.JobExists, "%s", warnings.DeployedElsewhere(project.Name, other, origin)).
		WithHint("choose another name with -p NAME or name: NAME in the Compose file; if the same project has moved, use --take-over")
}

// hasSameDirectory reports whether a stored job was deployed for the same directory as the project. If the project has a node directory
// (NODE:DIR), that must match the job's node directory or origin. Otherwise the project's working directory must match the job's node
// directory.
func hasSameDirectory(p *compose.Project, job api.Job) bool {
	projectDir, _ := p.NodeDir()                                // an invalid value matches no directory
	jobDir, _ := compose.ParseNodeDir(job.Labels[labelNodeDir]) // likewise
	if projectDir.Node == "" {
		return jobDir.Dir == p.WorkingDir
	}
	return projectDir == jobDir || projectDir.String() == job.Labels[api.LabelOrigin]
}

// originOf returns a label value that identifies where the project in the directory comes from. It is the git remote followed by the path
// within the checkout, or "HOST:DIR" if there is no remote.
func originOf(dir string) string {
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}

	if root := checkoutOf(dir); root != "" {
		if remote := remoteOf(root); remote != "" {
			subdir, _ := filepath.Rel(root, dir)
			origin := path.Join(remote, filepath.ToSlash(subdir))
			return toLabelValue(origin)
		}
	}

	host, _ := os.Hostname()
	return toLabelValue(host + ":" + dir)
}

// toLabelValue makes the text a valid label value. It keeps the end of a text that is too long, and drops control
// characters and invalid UTF-8.
func toLabelValue(text string) string {
	const maxBytes = 256
	if len(text) > maxBytes {
		text = text[len(text)-maxBytes:]
	}

	var value strings.Builder
	for _, r := range text {
		if r != utf8.RuneError && !unicode.IsControl(r) {
			value.WriteRune(r)
		}
	}
	return value.String()
}

// checkoutOf returns the root of the git checkout that contains the directory, or "" if there is none.
func checkoutOf(dir string) string {
	for root := dir; ; root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, ".git")); err == nil {
			return root
		}
		if root == filepath.Dir(root) {
			return ""
		}
	}
}

// remoteOf returns the remote of a git checkout in the form "github.com/me/shop". It prefers "origin" and otherwise uses the first remote.
// It returns "" if there is no remote or the remote is a local path.
func remoteOf(root string) string {
	// With --git-dir, git does not mind if the checkout belongs to another user.
	gitDir := filepath.Join(root, ".git")
	out, err := exec.Command("git", "--git-dir", gitDir, "config", "--get-regexp", `^remote\..*\.url$`).Output()
	if err != nil {
		return ""
	}

	// Each line has the form "remote.NAME.url URL".
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	for _, line := range lines {
		if origin, ok := strings.CutPrefix(line, "remote.origin.url "); ok {
			return plainRemote(origin)
		}
	}
	_, first, _ := strings.Cut(lines[0], " ")
	return plainRemote(first)
}

// sshRemote matches me@github.com:me/shop.git, which is the short form of an address for ssh.
var sshRemote = regexp.MustCompile(`^(?:[^/]*@)?([^/:@]+):(.+)$`)

// plainRemote reduces a git remote to its host and path, which are the same over SSH and HTTPS. It strips the user, password and port. It
// returns "" for a local directory, or if the result could still contain part of a password.
func plainRemote(remote string) string {
	host, repoPath := splitRemote(remote)
	if host == "" {
		return ""
	}
	if strings.Contains(repoPath, "@") { // the text before an @ could be part of a password
		return ""
	}

	repoPath = strings.TrimSuffix(repoPath, "/")
	repoPath = strings.TrimSuffix(repoPath, ".git")
	return path.Join(strings.ToLower(host), repoPath)
}

// splitRemote returns the host and path of a git remote, which is a URL or has the short form for SSH.
func splitRemote(remote string) (host, repoPath string) {
	if !strings.Contains(remote, "://") {
		if match := sshRemote.FindStringSubmatch(remote); match != nil {
			return match[1], match[2]
		}
	}

	parsed, err := url.Parse(remote)
	if err != nil {
		return "", ""
	}
	return parsed.Hostname(), parsed.Path
}
