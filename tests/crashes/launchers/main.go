// This program replaces itself with application.py, which so becomes the child of `go run`.
package main

import (
	"log"
	"os"
	"os/exec"
	"syscall"
)

func main() {
	python, err := exec.LookPath("python")
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(syscall.Exec(python, []string{python, "application.py"}, os.Environ()))
}
