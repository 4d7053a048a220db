package jobspec

import (
	"path"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// setSecrets replaces the secrets of job with those of --secret. An empty value alone removes them all.
func (*Flags) setSecrets(job *api.Job, words []string) error {
	job.Secrets = nil
	for _, word := range filled(words) {
		file, err := parseSecret(word)
		if err != nil {
			return err
		}
		job.Secrets = append(job.Secrets, file)
	}
	return nil
}

// parseSecret reads a value of --secret, in the short form or in that of docker service create.
func parseSecret(word string) (file api.SecretFile, err error) {
	if !strings.Contains(word, "=") {
		file.Secret, file.Path, _ = strings.Cut(word, ":")
		file.Path = inSecrets(file.Path)
		return file, nil
	}
	for part := range strings.SplitSeq(word, ",") {
		key, value, _ := strings.Cut(part, "=")
		var fault error
		switch key {
		case "source", "src":
			file.Secret = value
		case "target":
			file.Path = inSecrets(value)
		case "uid":
			file.UID, fault = strconv.Atoi(value)
		case "gid":
			file.GID, fault = strconv.Atoi(value)
		case "mode":
			var mode int64
			mode, fault = strconv.ParseInt(value, 8, 32)
			file.Mode = int(mode)
		default:
			return file, exit.Usagef("--secret %.80q: unknown key %.40q: must be one of source, target, uid, gid, mode", word, key)
		}
		if fault != nil {
			return file, exit.Usagef("--secret %.80q: %s must be a number (mode is octal, such as 0400)", word, key)
		}
	}
	if file.Secret == "" {
		return file, exit.Usagef("--secret %.80q: source=NAME is missing", word)
	}
	return file, nil
}

// inSecrets returns the path of a secret in the container for its target. A relative target is below /run/secrets, as with
// Docker.
func inSecrets(target string) string {
	if target == "" || path.IsAbs(target) {
		return target
	}
	return "/run/secrets/" + target
}
