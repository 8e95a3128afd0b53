//! Runs scripts in the shell, without an engine. bash says what their results must be.

use std::fs::{self, File};
use std::io;
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use kraft_platform::stand_in::StandIn;

use crate::{Context, Idleness, Image, Status, execute, lack_in, stream, unsupported};

/// An image without programs and without a network.
struct Bare;

impl Image for Bare {
    fn has_program(&self, _: &str) -> bool {
        false
    }

    fn run(&self, _: &Context, _: &str, _: &[&str]) -> Option<Status> {
        None
    }

    fn dial(&self, _: &Context, _: &str, _: u16) -> io::Result<TcpStream> {
        Err(unsupported("a network"))
    }

    fn note_idle(&self, _: &Context, _: Idleness) -> io::Result<()> {
        Ok(())
    }
}

struct Finished {
    exit_code: i32,
    lack: Option<String>,
    output: String,
    errors: String,
}

/// Runs a script in the container `dir/c`.
fn run(dir: &Path, script: &str) -> Finished {
    let container = StandIn(dir.join("c"));
    container.create("broker", false).expect("it is ours");
    let [output, errors] = ["output", "errors"].map(|name| dir.join(name));
    let streams = [File::open("/dev/null"), File::create(&output), File::create(&errors)]
        .map(|file| stream(file.expect("it opens")));
    let mut context = Context::new(container, Arc::new(Bare), [].into(), streams);
    // With the usual limit, a script that reaches it takes seconds.
    context.most_bytes = 1 << 18;
    let crate::Finished { exit_code, lack } =
        execute(context, &["sh", "-c", script].map(str::to_owned)).expect("a thread starts");
    let [output, errors] = [output, errors].map(|file| fs::read_to_string(file).expect("text"));
    Finished { exit_code, lack, output, errors }
}

#[test]
fn scripts_do_what_they_do_in_bash() {
    for script in [
        r#"A='x  y'; B=$A; echo $A "$B" '$A' \$A "" ${C:-"no c"} a#b # comment"#,
        "export L=A://$(echo 1 2 | cut -d' ' -f1):9092,B://`echo h`; echo $L",
        "false || echo a && echo b; true || echo c; ! true; echo $?",
        "while true; do ( true && (grep -i x absent || false) ) && exit 0 || exit 7; done",
        "(sleep 0.01; echo 'echo $1 $#' > new; cp new s; touch f) & while [ ! -f f ]; do sleep 0.01; done; sh s 'a b' c",
        "for i in $(seq 5); do if [ $i -eq 2 ]; then continue; elif [ $i -gt 3 ]; then break; else echo $i; fi; done",
        "set -eu; false && true; if false; then :; fi; echo a; A=$(false); echo b",
        "echo 'A=1; exit 3' > s; sh s; echo $? $A; . ./s; echo never",
        "A=1 sh -c 'echo $A \"$@\"' sh a b; echo \\\n  [$A]",
        "A=1\ncat <<END > f\n\"$A\"\nEND\ncat <<'END' >> f\n$A\nEND\ncat f; cat <<< $A",
        r"printf '%s=%d\n' a 1 b 2 > f; sed -i '/^a/d' f; sed 's/[0-9]/x/g' f; echo -e 'a\tb' | awk '{print $2}'",
        r#"echo '{"b":1,"b":2}' | grep -o '"b"' | wc -l; seq 12 | grep -c '1\|2'; seq 12 | grep -vxE '[0-9]' | tail -n 2"#,
        r"printf 'a\nb' | wc -l; printf a | wc -l; echo a:b:c:d | cut -d: -f2- | cut -d: -f1-2",
        "echo 'false; echo $1' > s; bash --noprofile --norc s a",
        "while :; do echo y; done | head -2; echo a.c | grep -qF . && echo abc | grep -F .",
        "{ echo a; echo b >&2; } > f 2>&1; cat f; mkdir -p d/e; cd d; test -d e && rm -rf e absent; test -e e",
        r#"printf 'a  1 x\nb\nc' | while read -r name rest; do echo "$name/$rest"; done"#,
        "false | true; echo $?; bash -euo pipefail -c 'false | true; echo never'",
        "for i in {1..12}; do echo $i; done | grep -m3 -e 2 -we 11; echo '{1..2}'",
        "mkdir -pm 755 d/e; echo a > f; cp -f f d/; cp -r d g; cp f f; ls g; cat f g/f; test -e 755",
        "timeout 1m false; echo $?; timeout 0.05 sh -c 'until false; do sleep 1h; done; echo never'",
        r#"IFS=: read -r topic count <<< orders:3; echo "$topic with $count"; A='a b'; echo $A"#,
        r#"IFS=', ' read -ra T <<< ' a , b,,c,'; printf '[%s]' "${T[@]}" ${#T[@]} ${T[-1]} ${!T[@]}"#,
        r#"A=a,,b; OLD=$IFS; IFS=,; set -- $A x,y; echo $# "$*" $1_; IFS=$OLD; shift 2; echo $A "$@""#,
        "T=(\n a # first\n 'b c'\n); T+=(d); T[0]=e; N=(); printf '[%s]' \"${T[@]}\" \"${N[@]}\" ${T[*]}",
        r#"declare -A T=(["a.b"]=1 [c]="2 3"); T[d]=4; for k in "${!T[@]}"; do echo $k ${T[$k]}; done | sort"#,
        "A=1; f() { local A=$1 B; B=2; echo $A ${2:-x}; return 3; }; function g { f 'a b'; }; g; echo $? $A $B",
        "set -e; f() { for i in 1 2; do return 1; done; }; f || echo a; trap 'echo $?' EXIT; f; echo never",
        "A=a.b:3:c; echo ${A%%:*} ${A%:*} ${A#*:} ${A##*:} ${A//[.:]/_} ${A/:} ${A^^} ${#A} ${A:2:3}",
        r#"E=; N=A; printf '[%s]' "${E-a}" "${E:-}" ${A:=b c} ${A:+--x "$A"} ${E:+y} "${!N}""#,
        "(set -u; echo ${A:-a} $@; echo $A; echo never); (: ${A:?}; echo never); echo b",
        "set -e; for ((i=0; i<4; i++)); do ((i == 1)) && continue; n=$(( (n + i) * 2 % 7 )); done; echo $n $((++n))",
        r##"for a in '' '#x' b.c '*'; do case $a in ''|\#*) echo 1;; "*") echo 2 ;; [!a].?) echo 3; esac; done"##,
        r#"A='a 1'; [[ -n $B || $A == a* && ! $A == "a*" ]] && [[ $A =~ ^(a|b).([0-9]+)$ ]] && echo ${BASH_REMATCH[2]}"#,
        "mkdir d; touch d/{a,b}.json d/.c; echo d/* ./d/?.json 'd/*' d/*.x {3..1}; rm -f d; ls d; cd absent",
        "exec 3>&1 >f; echo a; exec >&3 3>&-; echo b $(<f); wc -l f; while read a; do echo $a; done < <(seq 2)",
        "(exit 3) & A=$!; (exit 4) & wait $A; echo $?; wait; echo $?; ((echo a) ); eval 'exit -1'",
        r"printf '#!/bin/sh -e\necho $(basename $0) $(dirname $0); false; echo never' > s; chmod +x s; ./s",
        r"echo -ne '\033[0m\r'; printf '%-3s|%02d%%' a 1; echo $'a\tb' | tr a-z A-Z | tr -d '[:space:]'; date -u +%Y",
        r"printf 'a\nx\n' | sed -e s/a/b/ -e s/b/c/ -e /x/d; echo a > f; sed -i -e s/a/b/ f; cat f",
        "for name in tr cat sleep xargs no-such-program; do command -v $name >/dev/null; echo $?; done",
        r#"N=; [ "$N" -ge 1 ]; echo $?; [ $N -ge 1 ]; echo $?; [ $N = a ]; echo $?; [ ' 2' -ge 1 ]"#,
        "set -e; true && false && echo a; false || false || echo b; true && true && false; echo never",
        "echo a > f; cat f >> f; echo $?; cat f",
        "f() { if [ $1 -gt 0 ]; then f $(($1 - 1)); else echo end; fi; }; f 64",
        "echo ' a  b ' | xargs; seq 2 | xargs -I {} echo -n x{}; seq 3 | xargs -n2 echo; cat <<-E\n\ta\n\tE",
    ] {
        let dir = tempfile::tempdir().expect("a directory");
        let bash =
            Command::new("bash").args(["-c", script]).current_dir(&dir).output().expect("bash");
        let Finished { exit_code, output, errors, lack } = run(dir.path(), script);
        assert_eq!(lack, None, "{script}");
        let expected = (bash.status.code(), String::from_utf8_lossy(&bash.stdout));
        assert_eq!((Some(exit_code), output.into()), expected, "{script}: {errors}");
    }
}

#[test]
fn what_is_not_supported_fails_with_the_way_round() {
    for script in [
        "java -version",
        "grep -A1 x",
        "declare -i",
        "touch -d now f",
        "echo 'a",
        "case a in a) ;& esac",
        "echo ${A@Q}",
        "echo {a..c}",
        "a |",
    ] {
        let dir = tempfile::tempdir().expect("a directory");
        let Finished { exit_code, errors, .. } = run(dir.path(), script);
        assert!(
            exit_code == 127 && errors.contains(script) && errors.contains("--real-image"),
            "{script}: {errors}"
        );
    }
}

#[test]
fn a_script_changes_no_file_of_the_machine_not_even_a_mounted_one() {
    let dir = tempfile::tempdir().expect("a directory");
    let (mine, root) = (dir.path().join("mine"), dir.path().join("c/root"));
    fs::write(&mine, "kept").and_then(|()| fs::create_dir_all(&root)).expect("it is ours");
    std::os::unix::fs::symlink(dir.path(), root.join("mnt")).expect("it is ours");
    assert_eq!(run(dir.path(), "cat /mnt/mine").output, "kept");
    for name in [&mine.display().to_string(), "../../mine", "/mnt/mine", "/mnt"] {
        run(dir.path(), &format!("echo lost > {name}; sed -i s/k/l/ {name}; rm -rf {name}"));
        assert_eq!(fs::read_to_string(&mine).expect("it is there"), "kept", "{name}");
    }
}

#[test]
fn a_lack_is_named_in_one_line_although_the_script_ends_well() {
    for script in [
        "echo a | awk '\n  { seen[$0] = 1 }\n' | xargs -r echo",
        "set -e; for topic in $(echo a:3 | awk -F: '{print $1}'); do false; done",
        "sh -c '(awk -F: 1 2>/dev/null || true) & wait'",
    ] {
        let dir = tempfile::tempdir().expect("a directory");
        let Finished { exit_code, lack, errors, .. } = run(dir.path(), script);
        assert_eq!((exit_code, lack.as_deref()), (0, lack_in(&errors)), "{script}");
        assert!(
            errors.contains("does not support 'awk ") && errors.lines().count() == 1,
            "{errors}"
        );
    }
}

#[test]
fn a_short_script_cannot_take_all_memory_or_the_whole_stack() {
    let nested = |open: &str, close: &str| format!("{}a{}", open.repeat(9999), close.repeat(9999));
    let deepest = format!("{}a{}", "$(".repeat(49), ")".repeat(49));
    for script in [
        "A=a; while :; do A=$A$A; done",
        "A=a; while :; do A+=$A; done",
        "A=aa; while :; do A=${A/a/$A}; done",
        "T=(''); while :; do T+=(\"${T[@]}\"); done",
        "set -- ''; while :; do set -- \"$@\" \"$@\"; done",
        "A=$(seq 20000); for i in $(seq 99); do eval B$i='$A'; done",
        "A=$(seq 20000); f() { local B=$A; [ $1 = 60 ] || f $(($1 + 1)); }; f 0",
        "A=$(seq 20000); for i in $(seq 99); do sleep 3 & done",
        "echo {1..4000000000}",
        &format!("echo {}", "{a,b}".repeat(40)),
        "echo $(seq 9999999999)",
        "seq 9999999999 | sort",
        "seq 9999999999 | xargs",
        "mkdir a b c d; echo */../*/../*/../*/../*/../*/../*/../*/../*/../*/../*/../*/../*/../*",
        "echo a | grep -E 'a{1000}{1000}{1000}'",
        "f() { f; }; f",
        "echo '. s' > s; . s",
        "echo ./s > s; ./s",
        "printf '#!/s' > s; ./s",
        "S='eval $S'; eval $S",
        &format!("f() {{ eval 'false && {deepest}'; f; }}; f"),
        &format!("{} true", "env ".repeat(999)),
        &nested("(", ")"),
        &nested("$(", ")"),
        &nested("${A:-", "}"),
        &nested("$((", "))"),
        &nested("! ", ""),
        &format!("echo $(({}))", nested("(", ")")),
    ] {
        let dir = tempfile::tempdir().expect("a directory");
        assert!(run(dir.path(), script).lack.is_some(), "{script:.80}");
    }
}

#[test]
fn a_chain_of_commands_is_no_nesting() {
    let dir = tempfile::tempdir().expect("a directory");
    assert_eq!(run(dir.path(), &format!("{} echo end", "true && ".repeat(5000))).output, "end\n");
}

#[test]
fn no_redirection_hides_what_the_shell_lacks() {
    let dir = tempfile::tempdir().expect("a directory");
    let errors = run(dir.path(), "exec 2>/dev/null; keytool; trap : TERM; set -o noclobber").errors;
    for lacking in ["keytool", "TERM", "noclobber"] {
        assert!(errors.contains(lacking), "{errors}");
    }
}
