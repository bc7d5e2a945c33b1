//! The only `unsafe` code of the workspace: Windows calls that the standard library, `winsafe` and
//! `winapi-util` do not wrap safely. Each function makes its calls and returns owned data; all
//! decisions are in the parent module.
#![expect(unsafe_code, reason = "these calls have no safe wrapper")]

use std::ffi::{OsStr, c_void};
use std::fs::File;
use std::io;
use std::os::windows::ffi::OsStrExt;
use std::os::windows::io::AsRawHandle;
use std::path::Path;
use std::ptr::{null, null_mut};
use std::sync::OnceLock;
use windows_sys::Win32::Foundation::{HWND, LPARAM, LRESULT, LocalFree, WPARAM};
use windows_sys::Win32::Security::Authorization::{
    ConvertSecurityDescriptorToStringSecurityDescriptorW as descriptor_to_text,
    ConvertStringSecurityDescriptorToSecurityDescriptorW as text_to_descriptor,
    GetNamedSecurityInfoW, SDDL_REVISION_1, SE_FILE_OBJECT, SetNamedSecurityInfoW,
};
use windows_sys::Win32::Security::{
    DACL_SECURITY_INFORMATION as DACL, GetSecurityDescriptorDacl,
    PROTECTED_DACL_SECURITY_INFORMATION as PROTECTED, SetFileSecurityW,
    UNPROTECTED_DACL_SECURITY_INFORMATION as UNPROTECTED,
};
use windows_sys::Win32::Storage::FileSystem::GetFileInformationByHandleEx;
use windows_sys::Win32::System::Power::{GetSystemPowerStatus, SYSTEM_POWER_STATUS};
use windows_sys::Win32::UI::WindowsAndMessaging::{
    CreateWindowExW, DefWindowProcW, DispatchMessageW, GetMessageW, MSG, RegisterClassW, WM_CLOSE,
    WM_ENDSESSION, WNDCLASSW,
};

static ON_SESSION_END: OnceLock<fn()> = OnceLock::new();

/// Memory that a call allocated for its result.
struct Local(*mut c_void);

impl Drop for Local {
    fn drop(&mut self) {
        // SAFETY: the pointer is null or came from `LocalAlloc`, and is not used again.
        unsafe { LocalFree(self.0) };
    }
}

/// Fills `buffer` with the structure of an information class. Words give it the alignment it needs.
pub(super) fn file_information(file: &File, class: i32, buffer: &mut [i64]) -> io::Result<()> {
    let bytes = size_of_val(buffer).try_into().map_err(io::Error::other)?;
    let (handle, buffer) = (file.as_raw_handle(), buffer.as_mut_ptr().cast());
    // SAFETY: the handle is open, and the call writes at most `bytes` to the buffer.
    check(unsafe { GetFileInformationByHandleEx(handle, class, buffer, bytes) })
}

/// The access list of a file or folder, in SDDL.
///
/// # Errors
///
/// Fails if it is missing or inaccessible.
pub fn access_list(path: &Path) -> io::Result<String> {
    let (path, mut found, mut text) = (wide_path(path)?, Local(null_mut()), Local(null_mut()));
    let (no_sid, no_list, out) = (null_mut(), null_mut(), &raw mut found.0);
    // SAFETY: the path ends with a zero, and each result is null or points to a live local. The
    // text is read up to its terminating zero, before `text` frees it.
    unsafe {
        let (name, kind) = (path.as_ptr(), SE_FILE_OBJECT);
        status(GetNamedSecurityInfoW(name, kind, DACL, no_sid, no_sid, no_list, no_list, out))?;
        let out = (&raw mut text.0).cast();
        check(descriptor_to_text(found.0, SDDL_REVISION_1, DACL, out, null_mut()))?;
        let units = (0..).map(|at| *text.0.cast::<u16>().add(at)).take_while(|unit| *unit != 0);
        Ok(String::from_utf16_lossy(&units.collect::<Vec<_>>()))
    }
}

pub(super) fn set_access_list(path: &Path, text: &str, is_protected: bool) -> io::Result<()> {
    let (path, text, mut parsed) = (wide_path(path)?, wide(text.as_ref()), Local(null_mut()));
    let (mut list, mut is_present, mut is_default) = (null_mut(), 0, 0);
    // SAFETY: both strings end with a zero, and each result points to a live local. `list` points
    // into `parsed`, which outlives the last call.
    unsafe {
        check(text_to_descriptor(text.as_ptr(), SDDL_REVISION_1, &mut parsed.0, null_mut()))?;
        check(GetSecurityDescriptorDacl(parsed.0, &mut is_present, &mut list, &mut is_default))?;
        if list.is_null() {
            // That would allow everything to everyone.
            return Err(io::ErrorKind::InvalidInput.into());
        }
        let (name, no_sid, parts) = (path.as_ptr(), null_mut(), DACL | UNPROTECTED);
        if is_protected {
            // This call stores the list as it is; the next one adds the inherited entries.
            return check(SetFileSecurityW(name, DACL | PROTECTED, parsed.0));
        }
        status(SetNamedSecurityInfoW(name, SE_FILE_OBJECT, parts, no_sid, no_sid, list, null()))
    }
}

pub(super) fn battery_flag() -> Option<u8> {
    let mut found = SYSTEM_POWER_STATUS::default();
    // SAFETY: the pointer is to a live structure of the expected type.
    check(unsafe { GetSystemPowerStatus(&mut found) }).ok().map(|()| found.BatteryFlag)
}

/// Calls `handler` when the user signs out, the computer shuts down, or `taskkill` asks the process
/// to end. Windows reports these only to windows, so this creates a hidden one, and serves it on
/// the calling thread for ever. The process may be killed as soon as `handler` returns.
///
/// # Errors
///
/// Fails if there is no desktop, or on a second call.
pub fn on_session_end(handler: fn()) -> io::Result<()> {
    ON_SESSION_END.set(handler).map_err(|_| io::ErrorKind::AlreadyExists)?;
    let text = wide("Rhizome pod".as_ref());
    let (name, none, mut message) = (text.as_ptr(), null_mut(), MSG::default());
    let class = WNDCLASSW { lpfnWndProc: Some(receive), lpszClassName: name, ..Default::default() };
    // SAFETY: the name ends with a zero and outlives the loop, `receive` has the signature of a
    // window procedure, and only messages that `GetMessageW` returned are dispatched.
    unsafe {
        check(RegisterClassW(&class).into())?;
        let window = CreateWindowExW(0, name, name, 0, 0, 0, 0, 0, none, none, none, null());
        check((!window.is_null()).into())?;
        while GetMessageW(&mut message, none, 0, 0) > 0 {
            DispatchMessageW(&message);
        }
    }
    Ok(())
}

unsafe extern "system" fn receive(window: HWND, kind: u32, w: WPARAM, l: LPARAM) -> LRESULT {
    if kind == WM_CLOSE || (kind == WM_ENDSESSION && w != 0) {
        ON_SESSION_END.get().inspect(|handler| handler());
        return 0;
    }
    // SAFETY: these are the arguments that Windows passed to this procedure.
    unsafe { DefWindowProcW(window, kind, w, l) }
}

/// The canonical form has the prefix that long paths need.
fn wide_path(path: &Path) -> io::Result<Vec<u16>> {
    Ok(wide(path.canonicalize()?.as_os_str()))
}

fn wide(text: &OsStr) -> Vec<u16> {
    text.encode_wide().chain([0]).collect()
}

fn check(succeeded: i32) -> io::Result<()> {
    if succeeded == 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

fn status(code: u32) -> io::Result<()> {
    if code == 0 { Ok(()) } else { Err(io::Error::from_raw_os_error(code.cast_signed())) }
}
