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

// CLIConfig is the part of docker's config.json that the driver uses. docker login writes the credentials in it.
type CLIConfig struct {
	Auths map[string]struct {
		Auth          string `json:"auth"` // base64 of user:password
		Username      string `json:"username"`
		Password      string `json:"password"`
		IdentityToken string `json:"identitytoken"`
	} `json:"auths"`
	CredsStore  string            `json:"credsStore"`
	CredHelpers map[string]string `json:"credHelpers"`
	Proxies     map[string]Proxy  `json:"proxies"` // by the address of an engine, or "default"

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
	home, err := HomeDir()
	return filepath.Join(home, ".docker", "config.json"), err
}

// HomeDir returns the home directory of the agent's user. Services of systemd have no $HOME.
func HomeDir() (string, error) {
	if home := os.Getenv("HOME"); home != "" {
		return home, nil
	}
	u, err := user.Current()
	if err != nil {
		return "", fmt.Errorf("cannot find the home directory: %w", err)
	}
	return u.HomeDir, nil
}

// Proxy is one entry of "proxies" in docker's config.json: the proxy settings that containers get as environment variables.
type Proxy struct {
	HTTP  string `json:"httpProxy"`
	HTTPS string `json:"httpsProxy"`
	FTP   string `json:"ftpProxy"`
	All   string `json:"allProxy"`
	No    string `json:"noProxy"`
}
