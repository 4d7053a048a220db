package compose

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
)

// BuildHash returns a hash of what the image of s is built from: the files that docker build would read, and all
// options. It is "" if that cannot be said: something comes from elsewhere, or the file asks for a new build. It fails
// if files cannot be read or have more than 1 GiB, which a build may not need.
func (s Service) BuildHash() (string, error) {
	b := s.Build
	if !filepath.IsAbs(b.Context) || len(b.AdditionalContexts) > 0 || b.NoCache || b.Pull {
		return "", nil
	}
	sum := sha256.New()
	args, env := s.BuildArgs()
	for _, word := range append(args, env...) { // the directory itself can be another one
		fmt.Fprintf(sum, "%q", strings.ReplaceAll(word, b.Context, "."))
	}
	if b.DockerfileInline != "" {
		fmt.Fprintf(sum, "%q", b.DockerfileInline)
	} else {
		content, err := os.ReadFile(dockerfile(b)) // it may be outside of the context, or left out of it
		if err != nil {
			return "", err
		}
		fmt.Fprintf(sum, "%q", content)
	}
	if err := addContext(sum, b.Context, dockerfile(b)); err != nil {
		return "", err
	}
	return hex.EncodeToString(sum.Sum(nil)[:10]), nil
}

// addContext writes the files below root that docker build would read.
func addContext(w io.Writer, root, dockerfile string) error {
	ignored, err := ignoredFiles(root, dockerfile)
	if err != nil {
		return err
	}
	return archive(w, root, false, func(rel string, info fs.FileInfo) (string, bool, error) {
		if rel == "." {
			return rel, true, nil
		}
		skip, err := ignored.MatchesOrParentMatches(rel)
		if err == nil && skip && info.IsDir() && !ignored.Exclusions() { // nothing below it is read again
			err = filepath.SkipDir
		}
		return rel, !skip, err
	})
}

// ignoredFiles reads which files docker build leaves out. A list for this Dockerfile alone comes first.
func ignoredFiles(root, dockerfile string) (*patternmatcher.PatternMatcher, error) {
	for _, name := range []string{dockerfile + ".dockerignore", filepath.Join(root, ".dockerignore")} {
		content, err := os.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		patterns, err := ignorefile.ReadAll(bytes.NewReader(content))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		return patternmatcher.New(patterns)
	}
	return patternmatcher.New(nil)
}
