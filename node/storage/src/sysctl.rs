//! Values of the kernel on systems without `/proc`, such as macOS.

use std::process::Command;

/// The value that `sysctl -n NAME` prints. `None` if the system has no such value.
pub(crate) fn read(name: &str) -> Option<String> {
    // A node may have no PATH.
    let answer = ["/usr/sbin/sysctl", "/sbin/sysctl"]
        .into_iter()
        .find_map(|program| Command::new(program).args(["-n", name]).output().ok())?;
    let value = String::from_utf8(answer.stdout).ok()?.trim().to_owned();
    (answer.status.success() && !value.is_empty()).then_some(value)
}

#[cfg(target_os = "linux")]
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sysctl_reads_the_same_boot_id_as_proc() {
        let id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").expect("Linux has it");
        assert_eq!(read("kernel.random.boot_id").expect("sysctl is installed"), id.trim());
        assert_eq!(read("kern.bootsessionuuid"), None);
    }
}
