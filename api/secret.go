package api

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// SecretFile is a file in the containers of a job that has the value of a secret or config. Both are kept
// by the cluster and named by users.
type SecretFile struct {
	Secret string `json:"secret"`         // the name of the secret
	Path   string `json:"path"`           // of the file in the container; "" is /run/secrets/SECRET
	UID    int    `json:"uid,omitempty"`  // owner of the file
	GID    int    `json:"gid,omitempty"`  // group of the file
	Mode   int    `json:"mode,omitempty"` // permissions of the file; 0 is 0444, as with Docker
	// Writable lets the task change the file. The change is lost when the task ends.
	Writable bool `json:"writable,omitempty"`
	// Version says which value of the secret the tasks have. The cluster sets it, unless it names a value that the job's project
	// has deployed.
	Version string `json:"version,omitempty"`
}

// Secret is what the cluster tells of a secret or config. It never tells the value.
type Secret struct {
	Name      string    `json:"name"`
	Version   string    `json:"version"` // changes with the value; the same value has the same version again
	Size      int       `json:"size"`    // of the value, in bytes
	CreatedAt time.Time `json:"created_at"`
	UpdatedAt time.Time `json:"updated_at"`
	Jobs      []string  `json:"jobs"` // the jobs that use it
	// Values has what deploys have sent, as far as it is still stored.
	Values []DeployedValue `json:"deployed_values,omitempty"`
}

// SecretStore keeps the secrets of a cluster.
type SecretStore interface {
	// Secrets lists the secrets by name, without their values.
	Secrets(ctx context.Context) ([]Secret, error)
	// Secret returns one secret, or SecretNotFound.
	Secret(ctx context.Context, name string) (Secret, error)
	// SetSecret stores a value under a name, and replaces the one that was there. The tasks that use
	// it are then replaced step by step. If the value is the same as before, nothing happens.
	SetSecret(ctx context.Context, name string, value []byte) error
	// RemoveSecret removes a secret and returns what was removed. It fails with SecretInUse if a job
	// uses the secret.
	RemoveSecret(ctx context.Context, name string) (Secret, error)
}

// Limits of secrets. The size is that of Docker.
const (
	MaxSecretSize  = 500 << 10 // bytes of a value
	MaxSecrets     = 1000      // in a cluster
	maxSecretFiles = 64        // of a job
)

// secretsFolder is where a task has its secrets, unless the job says otherwise.
const secretsFolder = "/run/secrets/"

var (
	secretName   = regexp.MustCompile(`^[a-zA-Z0-9]([a-zA-Z0-9_.-]{0,62}[a-zA-Z0-9])?$`)
	registryName = regexp.MustCompile(`^[a-zA-Z0-9.:\[\]-]{1,255}$`)
)

// ValidSecretName reports whether s can be the name of a secret that jobs mount. The rules are those of
// Docker: up to 64 letters, digits and characters of "_.-", with a letter or digit at both ends.
func ValidSecretName(s string) bool { return secretName.MatchString(s) }

// CheckSecretName returns an Invalid error if nothing can be stored under that name.
func CheckSecretName(name string) error {
	if registry, login := strings.CutPrefix(name, LoginPrefix); ValidSecretName(name) || login && registryName.MatchString(registry) {
		return nil
	}
	return Errorf(Invalid, "%.80q is not a valid secret name: use up to 64 letters, digits, _ . or -, with a letter or digit at both ends",
		name)
}

// CheckSecret returns an error if a secret cannot have that name or value.
func CheckSecret(name string, value []byte) error {
	if err := CheckSecretName(name); err != nil {
		return err
	}
	if len(value) > MaxSecretSize {
		return Errorf(TooLarge, "the value of secret %s has %d bytes (at most %d)", name, len(value), MaxSecretSize)
	}
	return nil
}

// spec returns f with defaults in place of empty values.
func (f SecretFile) spec() SecretFile {
	f.Path = cmp.Or(f.Path, secretsFolder+f.Secret)
	if f.Mode == 0o444 {
		f.Mode = 0
	}
	return f
}

// Permissions returns the permissions of the file.
func (f SecretFile) Permissions() int { return cmp.Or(f.Mode, 0o444) }

// UsesSecret reports whether j mounts the secret of that name.
func (j Job) UsesSecret(name string) bool {
	return slices.ContainsFunc(j.Secrets, func(f SecretFile) bool { return f.Secret == name })
}

func (j Job) validateSecrets(bad *fieldErrors) {
	if len(j.Secrets) == 0 {
		return
	}
	if j.Driver == "process" {
		bad.add("secrets", "the process driver does not support secrets, which are mounted into containers")
	}
	bad.atMost("secrets", len(j.Secrets), maxSecretFiles)
	taken := map[string]string{}
	for _, v := range j.Volumes {
		taken[v.Target] = "a volume"
	}
	for i, f := range j.Spec().Secrets {
		at := fmt.Sprintf("secrets/%d", i)
		if !ValidSecretName(f.Secret) {
			bad.add(at+"/secret", "%.80q is not a valid secret name: use up to 64 letters, digits, _ . or -", f.Secret)
			continue
		}
		checkPath(bad, at+"/path", f.Path)
		if other := taken[f.Path]; other != "" || f.Path == "/" {
			bad.add(at+"/path", "%.80s conflicts with %s", f.Path, cmp.Or(other, "the root directory"))
		}
		taken[f.Path] = "another secret"
		if strings.Contains(f.Path, ":") {
			bad.add(at+"/path", "%.80q has a colon, which Docker does not allow", f.Path)
		}
		if f.UID < 0 || f.GID < 0 || f.UID > maxID || f.GID > maxID {
			bad.add(at, "uid and gid must be from 0 to %d", maxID)
		}
		if f.Mode < 0 || f.Mode > 0o777 {
			bad.add(at+"/mode", "%#o must be from 0 to 0777", f.Mode)
		}
		if len(f.Version) > 64 {
			bad.add(at+"/version", "is set by the cluster")
		}
	}
}

// maxID is the greatest number of a user or group.
const maxID = 1<<31 - 1

// A DeployedValue is a value that a deploy has sent for a secret or config. A job of that project which names its version keeps it,
// whatever later deploys send. It is stored while a job or a release names it, and for an hour after that.
type DeployedValue struct {
	Project string `json:"project"`
	Version string `json:"version"` // for the field of that name in the secrets of a job
	// Overridden says that the secret was set directly after this value was sent. A job that names it gets the current value.
	Overridden bool `json:"overridden,omitempty"`
}

// UnsentVersion is the version that a dry run gives a value which the cluster does not have. The dry run of a job accepts it.
const UnsentVersion = "unsent"

// ValueOptions says for whom a value is sent.
type ValueOptions struct {
	Project string
	DryRun  bool // store nothing
}

// ValueSender is an optional interface of a [Service] that makes files a part of the versions of jobs.
type ValueSender interface {
	// SendValue stores a value of a secret for the jobs of a project, and creates the secret if there is none. It changes no job.
	// The value becomes the current one of the secret when a job runs well with it. SendValue fails with NewerRelease while a member
	// runs a release before 0.5.0.
	SendValue(ctx context.Context, name string, value []byte, o ValueOptions) (DeployedValue, error)
}
