// Uses the proxy that http_proxy names, and prints what clients.integration.test.ts expects.
package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
)

func ask(method, path string, body io.Reader) (*http.Response, string) {
	request, _ := http.NewRequest(method, os.Args[1]+path, body)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		panic(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response, string(text)
}

func main() {
	upload := make([]byte, 3000000)
	download, text := ask("GET", "/moved", nil)
	fmt.Println(download.Header.Get("Content-Disposition"), text)
	// Without a known length, the body is sent in chunks.
	_, text = ask("POST", "/count", io.MultiReader(bytes.NewReader(upload)))
	fmt.Println(text)
	refusal, _ := ask("POST", "/refuse", bytes.NewReader(upload))
	fmt.Println(refusal.StatusCode)
}
