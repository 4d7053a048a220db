package compose

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// domainFlags are the options of a domain that have no value.
var domainFlags = []string{"http", "h2c", "tls", "strip", "sticky"}

// domainText returns a domain that is written as a mapping in the form that api.ParseDomain reads. The keys are name, path, port and
// those of the options.
func domainText(m map[string]any) (string, error) {
	text, _ := m["name"].(string)
	if text == "" {
		return "", errors.New("each domain must be a string with no space after the colon (shop.example.org:8080), " +
			"or a mapping with a name key")
	}
	if m["path"] != nil {
		text += "/" + strings.TrimPrefix(fmt.Sprint(m["path"]), "/")
	}
	if m["port"] != nil {
		text += ":" + fmt.Sprint(m["port"])
	}
	for _, key := range slices.Sorted(maps.Keys(m)) {
		if key == "name" || key == "path" || key == "port" {
			continue
		}
		options, err := domainOptions(key, m[key])
		if err != nil {
			return "", fmt.Errorf("%.80s: %w", m["name"], err)
		}
		for _, option := range options {
			if strings.ContainsAny(option, `,"`) {
				option = `"` + strings.ReplaceAll(option, `"`, `""`) + `"`
			}
			text += "," + option
		}
	}
	return text, nil
}

// domainOptions returns the options for one key of a mapping, which can also be spelled as in the API. A key without a value is an
// error, since it may be a guard.
func domainOptions(key string, value any) (options []string, err error) {
	option := strings.Replace(strings.ReplaceAll(key, "_", "-"), "headers", "header", 1)
	if slices.Contains(domainFlags, option) {
		switch strings.ToLower(fmt.Sprint(value)) {
		case "true", "yes", "on":
			return []string{option}, nil
		case "false", "no", "off":
			return nil, nil
		}
		return nil, fmt.Errorf("%s must be true or false", key)
	}
	for _, text := range optionValues(value) {
		options = append(options, option+"="+strings.TrimSpace(text))
	}
	if len(options) == 0 {
		return nil, fmt.Errorf("%.40s has no value", key)
	}
	return options, nil
}

// optionValues returns a scalar, the items of a list, or the entries of a mapping as NAME:VALUE.
func optionValues(value any) (texts []string) {
	switch value := value.(type) {
	case nil:
	case []any:
		for _, item := range value {
			texts = append(texts, optionValues(item)...)
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			texts = append(texts, name+":"+strings.Join(optionValues(value[name]), ", "))
		}
	default:
		texts = []string{fmt.Sprint(value)}
	}
	return texts
}
