// Increments a counter. REDIS_URL is a URL such as redis://127.0.0.1:6379.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/redis/go-redis/v9"
)

func main() {
	options, err := redis.ParseURL(os.Getenv("REDIS_URL"))
	if err != nil {
		log.Fatal(err)
	}
	options.MaxRetries = -1 // a retried INCR could count twice
	fmt.Println(redis.NewClient(options).Incr(context.Background(), "visits").Result())
}
