package meter

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// scrapeMax is how long a node may take to serve its metrics, under any load.
const scrapeMax = 30 * time.Second

// Get fetches a URL. Any status but 200 is an error.
func Get(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %.200s", url, response.Status, body)
	}
	return body, err
}

// Scrape returns the sum over all labels of a metric at a URL.
func Scrape(url, name string) (float64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), scrapeMax)
	defer cancel()
	page, err := Get(ctx, url)
	if err != nil {
		return 0, err
	}
	sum, found, err := read(bytes.NewReader(page), name)
	if err == nil && !found {
		err = fmt.Errorf("%s has no %s", url, name)
	}
	return sum, err
}

// read finds a metric in Prometheus's text format, in which a line is a name, labels in
// braces if there are any, and a value.
func read(text io.Reader, name string) (sum float64, found bool, err error) {
	lines := bufio.NewScanner(text)
	for lines.Scan() {
		rest, ok := strings.CutPrefix(lines.Text(), name)
		nameEnds := strings.HasPrefix(rest, " ") || strings.HasPrefix(rest, "{")
		if !ok || !nameEnds {
			continue
		}
		value, err := strconv.ParseFloat(rest[strings.LastIndexByte(rest, ' ')+1:], 64)
		if err != nil {
			return 0, false, fmt.Errorf("%q: %w", lines.Text(), err)
		}
		sum = sum + value
		found = true
	}
	return sum, found, lines.Err()
}
