// Sends POST requests to PRICES_URL over one connection, and prints each answer or error.
package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
)

func post() (string, error) {
	response, err := http.Post(os.Getenv("PRICES_URL"), "text/plain", strings.NewReader("order"))
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s %s", response.Status, body)
	}
	return string(body), err
}

func main() {
	for i := 0; i < 20000; i++ {
		if answer, err := post(); err != nil {
			fmt.Println("error:", err)
		} else {
			fmt.Println(answer)
		}
		time.Sleep(20 * time.Millisecond)
	}
}
