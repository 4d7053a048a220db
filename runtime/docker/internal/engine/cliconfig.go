package engine

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
)

// maxConfig bounds how much of docker's configuration file is read, in bytes.
const maxConfig = 1 << 20

// CLIConfig is the part of docker's config.json that the driver uses, apart from credentials.
type CLIConfig struct {
	Proxies map[string]Proxy `json:"proxies"` // by the address of an engine, or "default"

	CurrentContext string `json:"currentContext"`
}

// ReadCLIConfig reads docker's configuration file. A missing file counts as empty.
func ReadCLIConfig() (c CLIConfig, err error) {
	path, err := configPath()
	if err != nil {
		return c, err
	}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err != nil {
		return c, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxConfig))
	if err == nil {
		err = json.Unmarshal(b, &c)
	}
	if err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}

// currentContext returns the name and the engine's address of the context that the docker command uses.
// The address is "" for the default context, and if it cannot be read.
func currentContext() (name, host string) {
	path, err := configPath()
	if err != nil {
		return "", ""
	}
	config, _ := ReadCLIConfig() // the variable may still name a context
	name = cmp.Or(os.Getenv("DOCKER_CONTEXT"), config.CurrentContext)

	id := fmt.Sprintf("%x", sha256.Sum256([]byte(name)))
	content, err := os.ReadFile(filepath.Join(filepath.Dir(path), "contexts", "meta", id, "meta.json"))
	var stored struct {
		Endpoints map[string]struct{ Host string }
	}
	if err != nil || json.Unmarshal(content, &stored) != nil {
		return name, ""
	}
	return name, stored.Endpoints["docker"].Host
}

// configPath returns where docker's own client has its configuration.
func configPath() (string, error) {
	if dir := os.Getenv("DOCKER_CONFIG"); dir != "" {
		return filepath.Join(dir, "config.json"), nil
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".docker", "config.json"), err
}

// setHome sets $HOME if it is missing, as it is for a service of systemd. Docker's configuration and its credential helpers need it.
func setHome() {
	if os.Getenv("HOME") != "" {
		return
	}
	if u, err := user.Current(); err == nil { // otherwise reading the configuration reports the missing variable
		_ = os.Setenv("HOME", u.HomeDir)
	}
}

// Proxy is one entry of "proxies" in docker's config.json: the proxy settings that containers get as environment variables.
type Proxy struct {
	HTTP  string `json:"httpProxy"`
	HTTPS string `json:"httpsProxy"`
	FTP   string `json:"ftpProxy"`
	All   string `json:"allProxy"`
	No    string `json:"noProxy"`
}
