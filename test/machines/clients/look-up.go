// Prints how many IPv4 addresses Go's own resolver finds for a name.
package main

import (
	"context"
	"fmt"
	"net"
	"os"
)

func main() {
	addresses, _ := net.DefaultResolver.LookupIP(context.Background(), "ip4", os.Args[1])
	fmt.Println(len(addresses))
}
