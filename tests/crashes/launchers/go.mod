module kraft.tests/launcher

go 1.21
