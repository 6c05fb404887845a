package monitoring

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// grafanaVariable is a menu at the top of a dashboard.
type grafanaVariable struct {
	Name, Type, Regex, AllValue string
	IncludeAll                  bool
	Query                       any // a text, or an object with the text in "query"
}

// variableValues is what is chosen in the menus, by name.
type variableValues map[string]string

var (
	variableUse = regexp.MustCompile(`\$\w+|\$\{\w+\}`)
	menuQuery   = regexp.MustCompile(`^(?:query_result\((.+)\)|label_values\((.+),\s*(\w+)\))$`)
)

// fill replaces the variables that it knows.
func (v variableValues) fill(template string) string {
	return variableUse.ReplaceAllStringFunc(template, func(use string) string {
		if value, known := v[strings.Trim(use, "${}")]; known {
			return value
		}
		return use
	})
}

// choose fills the menus by their own queries. It takes "All" where there is that, else the first entry.
func (p prometheus) choose(ctx context.Context, variables []grafanaVariable) (variableValues, error) {
	values := variableValues{"__interval": "1m", "__rate_interval": "1m"}
	for _, v := range variables {
		if v.Type == "datasource" {
			continue
		}
		entries, err := p.menu(ctx, v, values)
		if err != nil {
			return nil, fmt.Errorf("variable %s: %w", v.Name, err)
		}
		values[v.Name] = entries[0]
		if v.IncludeAll {
			values[v.Name] = cmp.Or(v.AllValue, "("+strings.Join(entries, "|")+")")
		}
	}
	return values, nil
}

// menu returns at least one entry, or an error.
func (p prometheus) menu(ctx context.Context, v grafanaVariable, values variableValues) ([]string, error) {
	if object, ok := v.Query.(map[string]any); ok {
		v.Query = object["query"]
	}
	query := menuQuery.FindStringSubmatch(values.fill(fmt.Sprint(v.Query)))
	if query == nil {
		return nil, fmt.Errorf("%q is neither query_result(SERIES) nor label_values(SERIES, LABEL)", v.Query)
	}
	pattern, err := regexp.Compile(cmp.Or(strings.Trim(values.fill(v.Regex), "/"), ".+"))
	if err != nil {
		return nil, err
	}
	series, err := p.query(ctx, query[1]+query[2])
	if err != nil {
		return nil, err
	}
	var entries []string
	for _, s := range series {
		entry := labelsText(s.labels)
		if label := query[3]; label != "" {
			entry = s.labels[label]
		}
		if match := pattern.FindStringSubmatch(entry); match != nil {
			entries = append(entries, match[len(match)-1])
		}
	}
	if len(entries) == 0 {
		return nil, fmt.Errorf("%w from %s", errNoData, query[0])
	}
	slices.Sort(entries)
	return slices.Compact(entries), nil
}

// labelsText is what the regular expression of a query_result is applied to.
func labelsText(labels map[string]string) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		pairs = append(pairs, fmt.Sprintf("%s=%q", name, labels[name]))
	}
	return "{" + strings.Join(pairs, ",") + "}"
}
