; The per-user installer. It needs no administrator, and never touches the pod's data.
; build.sh defines VERSION, BINARIES, ROOT, OUT and COMPRESS.

Target amd64-unicode
RequestExecutionLevel user
ManifestDPIAware true
SetCompress ${COMPRESS}
Name Rhizome
OutFile "${OUT}"
InstallDir "$LOCALAPPDATA\Programs\Rhizome"

!define RUN "Software\Microsoft\Windows\CurrentVersion\Run"
!define ENTRY "Software\Microsoft\Windows\CurrentVersion\Uninstall\Rhizome"
InstallDirRegKey HKCU "${ENTRY}" InstallLocation

!include LogicLib.nsh
!include MUI2.nsh
!define MUI_FINISHPAGE_RUN "$INSTDIR\rhizome-desktop.exe"
!define MUI_UNCONFIRMPAGE_TEXT_TOP "This removes the program. Your data, keys and synced folders are kept."
!insertmacro MUI_PAGE_WELCOME
!insertmacro MUI_PAGE_INSTFILES
!insertmacro MUI_PAGE_FINISH
!insertmacro MUI_UNPAGE_CONFIRM
!insertmacro MUI_UNPAGE_INSTFILES
!insertmacro MUI_LANGUAGE English

; The installer and the uninstaller each need their own copy of a function.
!macro Functions PREFIX
  ; Ends the processes that run the file $R0, and no others. Each is asked first, and gets $R1 ms.
  Function ${PREFIX}EndProcesses
    System::Alloc 65536
    Pop $0
    System::Call 'psapi::EnumProcesses(p r0, i 65536, *i 0 r1)'
    ${DoWhile} $1 > 0
      IntOp $1 $1 - 4
      IntPtrOp $2 $0 + $1
      System::Call '*$2(i .r2)'
      ; SYNCHRONIZE, PROCESS_QUERY_LIMITED_INFORMATION and PROCESS_TERMINATE.
      System::Call 'kernel32::OpenProcess(i 0x101001, i 0, i r2) p .r3'
      ${If} $3 P<> 0
        System::Call 'kernel32::QueryFullProcessImageNameW(p r3, i 0, w .r4, *i ${NSIS_MAX_STRLEN}) i .r5'
        ${If} $5 <> 0
        ${AndIf} $4 == $R0
          nsExec::Exec '"$SYSDIR\taskkill.exe" /PID $2'
          Pop $5
          System::Call 'kernel32::WaitForSingleObject(p r3, i R1)'
          System::Call 'kernel32::TerminateProcess(p r3, i 1)'
          System::Call 'kernel32::WaitForSingleObject(p r3, i 10000)'
        ${EndIf}
        System::Call 'kernel32::CloseHandle(p r3)'
      ${EndIf}
    ${Loop}
    System::Free $0
  FunctionEnd

  ; The shell goes first, because it would start the pod again.
  Function ${PREFIX}Stop
    DetailPrint "Stopping Rhizome"
    StrCpy $R0 "$INSTDIR\rhizome-desktop.exe"
    StrCpy $R1 1000
    Call ${PREFIX}EndProcesses
    nsExec::Exec /TIMEOUT=60000 '"$INSTDIR\rhizome.exe" stop'
    Pop $0
    ; Pods in other folders, and commands that still run.
    StrCpy $R0 "$INSTDIR\rhizome.exe"
    StrCpy $R1 15000
    Call ${PREFIX}EndProcesses
  FunctionEnd
!macroend
!insertmacro Functions ""
!insertmacro Functions "un."

Var IsUpgrade

Section
  ${If} ${FileExists} "$INSTDIR\rhizome.exe"
    StrCpy $IsUpgrade yes
    Call Stop
  ${EndIf}

  ; A file that cannot be replaced fails the installation, instead of mixing two versions.
  AllowSkipFiles off
  SetOutPath $INSTDIR
  File "${BINARIES}/rhizome.exe" "${BINARIES}/rhizome-desktop.exe"
  File "${ROOT}/LICENSE-APACHE" "${ROOT}/LICENSE-MIT"
  WriteUninstaller "$INSTDIR\uninstall.exe"
  CreateDirectory $SMPROGRAMS
  CreateShortcut "$SMPROGRAMS\Rhizome.lnk" "$INSTDIR\rhizome-desktop.exe"

  WriteRegStr HKCU "${ENTRY}" DisplayName Rhizome
  WriteRegStr HKCU "${ENTRY}" DisplayVersion "${VERSION}"
  WriteRegStr HKCU "${ENTRY}" InstallLocation $INSTDIR
  WriteRegStr HKCU "${ENTRY}" UninstallString '"$INSTDIR\uninstall.exe"'
  WriteRegStr HKCU "${ENTRY}" QuietUninstallString '"$INSTDIR\uninstall.exe" /S'
  WriteRegDWORD HKCU "${ENTRY}" NoModify 1
  WriteRegDWORD HKCU "${ENTRY}" NoRepair 1

  ${If} $IsUpgrade == yes
    ; Sync resumes, and the user's choice about the login stays as it is.
    Exec '"$INSTDIR\rhizome-desktop.exe" --background'
  ${Else}
    WriteRegStr HKCU "${RUN}" Rhizome '"$INSTDIR\rhizome-desktop.exe" --background'
  ${EndIf}
SectionEnd

Section Uninstall
  Call un.Stop

  ; Removes every login entry that starts one of these programs.
  StrCpy $0 0
  StrLen $1 '"$INSTDIR\rhizome'
  ${Do}
    ClearErrors
    EnumRegValue $2 HKCU "${RUN}" $0
    ${IfThen} ${Errors} ${|} ${Break} ${|}
    ReadRegStr $3 HKCU "${RUN}" $2
    StrCpy $3 $3 $1
    IntOp $0 $0 + 1
    ${If} $3 == '"$INSTDIR\rhizome'
      DeleteRegValue HKCU "${RUN}" $2
      ${IfNotThen} ${Errors} ${|} IntOp $0 $0 - 1 ${|}
    ${EndIf}
  ${Loop}

  Delete "$SMPROGRAMS\Rhizome.lnk"
  Delete "$INSTDIR\rhizome.exe"
  Delete "$INSTDIR\rhizome-desktop.exe"
  Delete "$INSTDIR\LICENSE-APACHE"
  Delete "$INSTDIR\LICENSE-MIT"
  Delete "$INSTDIR\uninstall.exe"
  ; Without /r: a folder that holds anything else stays.
  RMDir $INSTDIR
  DeleteRegKey HKCU "${ENTRY}"
SectionEnd
