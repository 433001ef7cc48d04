// Replaces a value, and lets it expire. API is a URL such as http://127.0.0.1:7480/v1.
package main

import (
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
)

func main() {
	url := os.Getenv("API") + "/buckets/presence/keys/ann?overwrite=true&ttl=60"
	request, _ := http.NewRequest(http.MethodPut, url, strings.NewReader("online"))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()
	fmt.Println(response.Status)
}
