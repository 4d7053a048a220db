package compose

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// readRaw reads an env_file with format: raw, which is that of docker run --env-file: a value is all that
// follows the first =.
func readRaw(r io.Reader, _ string, to map[string]string, lookup func(string) (string, bool)) error {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxFile)
	for lines.Scan() {
		line := strings.TrimLeft(lines.Text(), " \t")
		name, value, given := strings.Cut(line, "=")
		if !given {
			value, given = lookup(name)
		}
		if given && !strings.HasPrefix(line, "#") {
			to[name] = value
		}
	}
	return lines.Err()
}

// missingEnv returns advice, as an error, if variables are not set and the env file of that name does not exist, but an example
// of it does. Otherwise it returns nil. Cause is the error of compose-go, or nil.
func (p *Project) missingEnv(name string, cause error) error {
	said := fmt.Sprint(cause)
	if !strings.Contains(said, "required variable ") && !slices.ContainsFunc(p.Warnings, notSet.MatchString) ||
		strings.Contains(said, "env file "+name) {
		return nil
	}
	if how := fromExample(name); how != "" {
		return fmt.Errorf("variables are not set, because %s is missing: %s", shorten(name), how)
	}
	return nil
}

// fromExample returns advice on how to make the missing file of that name from an example beside it, such as .env.example. It
// returns "" if the file exists or has no example.
func fromExample(name string) string {
	if _, err := os.Stat(name); err == nil {
		return ""
	}
	dir, base := filepath.Split(name)
	plain := strings.TrimPrefix(base, ".")
	for _, word := range []string{"example", "sample", "template", "dist", "default"} {
		for _, other := range []string{base + "." + word, plain + "." + word, word + "." + plain} {
			if _, err := os.Stat(dir + other); err == nil {
				return fmt.Sprintf("copy the example and fill in its values: cp %s %s", shorten(dir+other), shorten(name))
			}
		}
	}
	return ""
}
