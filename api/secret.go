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

// SecretFile mounts a secret or config as a file in a job's containers. The cluster stores both under user-defined names.
type SecretFile struct {
	Secret string `json:"secret"`         // the name of the secret
	Path   string `json:"path"`           // the path in the container; defaults to /run/secrets/SECRET
	UID    int    `json:"uid,omitempty"`  // owner of the file
	GID    int    `json:"gid,omitempty"`  // group of the file
	Mode   int    `json:"mode,omitempty"` // the file permissions, which are decimal in JSON: 256 for 0400; 0 means 0444, as in Docker
	// Writable lets the task modify the file. Changes are lost when the task exits.
	Writable bool `json:"writable,omitempty"`
	// Version identifies the secret value that the tasks use. The cluster sets this field, unless it already refers to a value deployed by
	// the job's project.
	Version string `json:"version,omitempty"`
}

// LabelReadOnlyCopies lists the paths of a job's configs that stand for writable bind mounts of a Compose file, separated by colons.
// The program may expect to change those files.
const LabelReadOnlyCopies = "orch.read-only-copies"

// SetReadOnlyCopies sets [LabelReadOnlyCopies] to those of the paths that fit into a label. The job's labels must not be nil.
func (j *Job) SetReadOnlyCopies(paths []string) {
	delete(j.Labels, LabelReadOnlyCopies)
	for _, path := range paths {
		value := strings.TrimPrefix(j.Labels[LabelReadOnlyCopies]+":"+path, ":")
		if checkLabel(LabelReadOnlyCopies, value) == "" {
			j.Labels[LabelReadOnlyCopies] = value
		}
	}
}

// ReadOnlyCopies returns the paths in [LabelReadOnlyCopies] at which the job still mounts a read-only file.
func (j Job) ReadOnlyCopies() []string {
	return slices.DeleteFunc(strings.Split(j.Labels[LabelReadOnlyCopies], ":"), func(path string) bool {
		return path == "" || !slices.ContainsFunc(j.Secrets, func(f SecretFile) bool { return f.Path == path && !f.Writable })
	})
}

// Secret is the metadata of a secret or config. The API never returns the value.
type Secret struct {
	Name      string    `json:"name"`
	Version   string    `json:"version"` // identifies the value; setting the same value again gives the same version
	Size      int       `json:"size"`    // the size of the value in bytes
	CreatedAt time.Time `json:"created_at"`
	UpdatedAt time.Time `json:"updated_at"`
	Jobs      []string  `json:"jobs"` // the jobs that use the secret
	// Values describes the values uploaded by deploys that are still stored.
	Values []DeployedValue `json:"deployed_values,omitempty"`
}

// SecretStore manages the secrets of a cluster.
type SecretStore interface {
	// Secrets lists the secrets by name, without their values.
	Secrets(ctx context.Context) ([]Secret, error)
	// Secret returns one secret, or SecretNotFound.
	Secret(ctx context.Context, name string) (Secret, error)
	// SetSecret creates or replaces a secret, which triggers a rolling update of the tasks that use it. Setting an unchanged value has no
	// effect. It fails with Invalid for an empty value.
	SetSecret(ctx context.Context, name string, value []byte, o SecretOptions) (WrittenSecret, error)
	// RemoveSecret removes a secret and returns what was removed. It fails with SecretInUse if a job
	// uses the secret.
	RemoveSecret(ctx context.Context, name string) (Secret, error)
}

// Limits of secrets. The size limit matches Docker's.
const (
	MaxSecretSize  = 500 << 10 // bytes per value
	MaxSecrets     = 1000      // per cluster
	maxSecretFiles = 64        // per job
)

// secretsFolder is the default directory for a task's secrets.
const secretsFolder = "/run/secrets/"

var (
	secretName   = regexp.MustCompile(`^[a-zA-Z0-9]([a-zA-Z0-9_.-]{0,62}[a-zA-Z0-9])?$`)
	registryName = regexp.MustCompile(`^[a-zA-Z0-9.:\[\]-]{1,255}$`)
)

// ValidSecretName reports whether s is a valid name for a mountable secret. As in Docker, a name has up to 64 letters, digits, underscores,
// dots or hyphens, with a letter or digit at both ends.
func ValidSecretName(s string) bool { return secretName.MatchString(s) }

// CheckSecretName returns an Invalid error unless name is valid for a secret or a registry login.
func CheckSecretName(name string) error {
	if registry, login := strings.CutPrefix(name, LoginPrefix); ValidSecretName(name) || login && registryName.MatchString(registry) {
		return nil
	}
	return Errorf(Invalid, "%.80q is not a valid secret name: use up to 64 letters, digits, _ . or -, with a letter or digit at both ends",
		name)
}

// CheckSecret returns an error if the name is invalid or the value is too large.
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

// maxID is the largest user or group ID.
const maxID = 1<<31 - 1

// A DeployedValue is a secret or config value uploaded by a deploy. A job in the project that references this version keeps using it, even
// if later deploys upload other values. The value is retained for one hour after the last job or release stops referencing it.
type DeployedValue struct {
	Project string `json:"project"`
	Version string `json:"version"` // the version to specify in a job's secrets
	// Overridden is true if the secret was set directly after this upload. Jobs that reference this version get the current value instead.
	Overridden bool `json:"overridden,omitempty"`
}

// UnsentVersion is the placeholder version that a dry run returns for a value not stored in the cluster. A job's dry run accepts it.
const UnsentVersion = "unsent"

// ValueOptions holds the options for [Service.SendValue].
type ValueOptions struct {
	Project string
	DryRun  bool // store nothing
}
