// Package inspect has the commands orch inspect and orch node inspect.
package inspect
