// Sets new keys through the Sentinels in SENTINELS, and prints each acknowledged one.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func main() {
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName:    "mymaster",
		SentinelAddrs: strings.Fields(os.Getenv("SENTINELS")),
		ReadTimeout:   1500 * time.Millisecond,
		MaxRetries:    -1,
	})
	number := 0
	for range time.Tick(20 * time.Millisecond) {
		number++
		key := fmt.Sprint("go:", number)
		if err := client.Set(context.Background(), key, 1, 0).Err(); err != nil {
			fmt.Println("!", err)
		} else {
			fmt.Println(key)
		}
	}
}
